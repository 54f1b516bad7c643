package bootstrap

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// fakePeer answers like the only member that runs.
type fakePeer struct {
	url     string
	id      cluster.ID
	members []cluster.Member
	server  string
	agreed  string
	refuses error
}

var errDown = errors.New("connection refused")

func (f *fakePeer) Members(_ context.Context, url string) (cluster.ID, []cluster.Member, error) {
	if url != f.url {
		return 0, nil, errDown
	}
	return f.id, f.members, nil
}

func (f *fakePeer) Version(_ context.Context, url string) (server, cluster string, err error) {
	if url != f.url {
		return "", "", errDown
	}
	return f.server, f.agreed, nil
}

func (f *fakePeer) CheckSecret(context.Context, string) error { return f.refuses }

func (*fakePeer) Presence(context.Context, string, ...string) (cluster.Presence, error) {
	return cluster.Presence{Token: Checksum("test")}, nil
}

func optionsOf(t *testing.T, initial string, ask Peers) Options {
	own, err := serverurl.Parse("http://127.0.0.1:1")
	require.NoError(t, err)
	return Options{
		Name:           "a",
		PeerURLs:       own,
		Token:          "test",
		InitialCluster: initial,
		Version:        "3.7.3",
		MinVersion:     "3.5.0",
		Peers:          ask,
		Logger:         slog.New(slog.NewTextHandler(io.Discard, nil)),
	}
}

const both = "a=http://127.0.0.1:1,b=http://127.0.0.1:2"

func TestFirstMembersAgreeOnTheCluster(t *testing.T) {
	o := optionsOf(t, both, &fakePeer{})
	c, err := Find(context.Background(), o)
	require.NoError(t, err)
	require.Len(t, c.Members, 2)
	require.Equal(t, "a", c.Me.Name)
	require.False(t, c.Joining)
	unasked, err := First(context.Background(), o)
	require.NoError(t, err)
	require.Equal(t, c, unasked)

	o.Name = "b"
	o.PeerURLs, err = serverurl.Parse("http://127.0.0.1:2")
	require.NoError(t, err)
	other, err := Find(context.Background(), o)
	require.NoError(t, err)
	require.Equal(t, c.ID, other.ID)
	require.Equal(t, c.Members, other.Members)
	require.NotEqual(t, c.Me.ID, other.Me.ID)

	o.Token = "another"
	other, err = Find(context.Background(), o)
	require.NoError(t, err)
	require.NotEqual(t, c.ID, other.ID)
}

func TestAMemberThatLostItsDataIsRefused(t *testing.T) {
	b := &fakePeer{url: "http://127.0.0.1:2"}
	o := optionsOf(t, both, b)
	c, err := First(context.Background(), o)
	require.NoError(t, err)
	b.id = c.ID
	b.members = []cluster.Member{{ID: c.Me.ID, ClientURLs: []string{"http://127.0.0.1:3"}}}
	_, err = Find(context.Background(), o)
	require.ErrorContains(t, err, "has already been bootstrapped")
}

func TestJoining(t *testing.T) {
	running := fakePeer{
		url: "http://127.0.0.1:2",
		id:  7,
		members: []cluster.Member{
			{ID: 1, PeerURLs: []string{"http://127.0.0.1:1"}},
			{ID: 2, PeerURLs: []string{"http://127.0.0.1:2"}, Name: "b"},
		},
		server: "3.7.0",
		agreed: "3.7.0",
	}
	for name, tc := range map[string]struct {
		initial string
		change  func(*fakePeer)
		want    string
	}{
		"joins": {both, func(*fakePeer) {}, ""},
		"was not added": {both, func(f *fakePeer) {
			f.members = f.members[1:]
		}, "member count is unequal"},
		"asks nobody":   {"a=http://127.0.0.1:1", func(*fakePeer) {}, "names no other member to ask"},
		"has no secret": {both, func(f *fakePeer) { f.refuses = errDown }, errDown.Error()},
		"is older": {both, func(f *fakePeer) {
			f.agreed = "3.8.0"
		}, "it is at version 3.8.0"},
		"meets an old member": {both, func(f *fakePeer) {
			f.server = "3.4.30"
		}, "runs etcd 3.4.30"},
		"finds other URLs": {both, func(f *fakePeer) {
			f.members[0].PeerURLs[0] = "http://127.0.0.1:9"
		}, "no match found"},
		"misses itself in URLs": {"a=http://127.0.0.1:9,b=http://127.0.0.1:2", func(*fakePeer) {}, "missing from"},
	} {
		t.Run(name, func(t *testing.T) {
			f := running
			f.members = nil
			for _, m := range running.members {
				m.PeerURLs = append([]string(nil), m.PeerURLs...)
				f.members = append(f.members, m)
			}
			tc.change(&f)
			o := optionsOf(t, tc.initial, &f)
			o.Existing = true
			c, err := Find(context.Background(), o)
			if tc.want != "" {
				require.ErrorContains(t, err, tc.want)
				return
			}
			require.NoError(t, err)
			require.True(t, c.Joining)
			require.EqualValues(t, 7, c.ID)
			require.EqualValues(t, 1, c.Me.ID)
			require.Equal(t, "a", c.Me.Name)
		})
	}
}

func TestNewerEtcdsMustHaveStopped(t *testing.T) {
	const url = "http://127.0.0.1:2"
	members := []cluster.Member{{Name: "b", PeerURLs: []string{url}}}
	check := func(p *fakePeer) error {
		o := optionsOf(t, both, p)
		return o.CheckStopped(t.Context(), members)
	}
	require.ErrorContains(t, check(&fakePeer{url: url, agreed: "3.8.0"}), "Stop all members first")
	require.NoError(t, check(&fakePeer{url: url, agreed: "3.7.0"}), "it was taken over already")
	require.NoError(t, check(&fakePeer{}))
}
