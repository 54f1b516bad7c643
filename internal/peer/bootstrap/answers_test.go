package bootstrap

import (
	"context"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	urlA  = "http://127.0.0.1:1"
	urlB  = "http://127.0.0.1:2"
	urlC  = "http://127.0.0.1:3"
	three = both + ",c=" + urlC
)

// running are the members that answer.
type running []answer

func (r running) Members(_ context.Context, url string) (cluster.ID, []cluster.Member, error) {
	for _, a := range r {
		if a.url == url {
			return a.cluster, a.members, nil
		}
	}
	return 0, nil, errDown
}

func (running) Version(context.Context, string) (server, cluster string, err error) {
	return "3.7.0", "3.7.0", nil
}

func (running) CheckSecret(context.Context, string) error { return nil }

func (running) Presence(context.Context, string, ...string) (cluster.Presence, error) {
	return cluster.Presence{Token: Checksum("test"), ClusterToken: Checksum("charter")}, nil
}

func added(id cluster.ID, url string) cluster.Member {
	return cluster.Member{ID: id, PeerURLs: []string{url}}
}

func served(id cluster.ID, url string) cluster.Member {
	return cluster.Member{ID: id, PeerURLs: []string{url}, ClientURLs: []string{url + "0"}}
}

func besideBAndC(more ...cluster.Member) []cluster.Member {
	return append(more, served(2, urlB), served(3, urlC))
}

func TestFirstStartBesideRunningMembers(t *testing.T) {
	const gone = "member 1 has already been bootstrapped"
	waiting, lost := besideBAndC(added(1, urlA)), besideBAndC(served(1, urlA))
	for name, c := range map[string]struct {
		existing bool
		peers    running
		want     string
	}{
		"lost data":             {true, running{{urlB, 7, lost}}, gone},
		"only one member knows": {true, running{{urlB, 7, waiting}, {urlC, 7, lost}}, gone},
		"lost data and an old list": {true,
			running{{urlB, 7, besideBAndC(served(1, urlA), served(4, "http://d:1"))}}, gone},
		"one member knows only the predecessor": {true,
			running{{urlB, 7, besideBAndC(served(9, urlA))}, {urlC, 7, waiting}}, ""},
		"one member is behind": {true, running{{urlB, 7, nil}, {urlC, 7, waiting}}, ""},
		"two clusters": {true, running{{urlB, 7, waiting}, {urlC, 8, nil}},
			"another cluster"},
		"new beside another cluster": {false, running{{urlB, 7, besideBAndC()}},
			"member add a --auto-promote --peer-urls " + urlA},
		"new although added": {false, running{{urlB, 7, waiting}}, "under the ID 1. To join it"},
		"new after a join":   {false, running{{urlB, 7, lost}}, gone},
	} {
		t.Run(name, func(t *testing.T) {
			o := optionsOf(t, three, c.peers)
			o.Existing = c.existing
			found, err := Find(t.Context(), o)
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			require.EqualValues(t, 1, found.Me.ID)
		})
	}
}

func TestOnlyANewTokenRebuildsACluster(t *testing.T) {
	founder := served(cluster.MemberID([]string{urlB}, "first", 0), urlB)
	old := running{{urlB, 7, []cluster.Member{served(1, urlA), founder}}}
	for token, starts := range map[string]bool{
		"new": true, "test": false, "first": false, "charter": false, defaultToken: false,
	} {
		o := optionsOf(t, three, old)
		o.Token = token
		_, err := Find(t.Context(), o)
		require.Equal(t, starts, err == nil, "%s: %v", token, err)
	}
}

func TestNewClusterNeedsALostMajority(t *testing.T) {
	me, d := served(1, urlA), served(4, "http://d:1")
	all, five := besideBAndC(me), besideBAndC(me, d, served(5, "http://e:1"))
	learning := besideBAndC(me)
	learning[1].IsLearner = true
	for name, c := range map[string]struct {
		peers   running
		refused bool
	}{
		"nobody answers":             {nil, false},
		"two of three":               {running{{urlB, 7, all}}, true},
		"another cluster":            {running{{urlB, 8, all}}, false},
		"a learner":                  {running{{urlB, 7, learning}}, false},
		"two of five":                {running{{urlB, 7, five}}, false},
		"three of five, one unknown": {running{{urlB, 7, five}, {d.PeerURLs[0], 7, five}}, true},
		"another member was forced":  {running{{urlB, 7, all[1:2]}}, true},
	} {
		err := (&Cluster{ID: 7, Me: me, Members: all}).CheckMajorityLost(t.Context(), c.peers)
		require.Equal(t, c.refused, err != nil, "%s: %v", name, err)
	}
}

func TestPeerURLsAreMatchedByTextAndThenByAnyAddress(t *testing.T) {
	dns := lookUp
	t.Cleanup(func() { lookUp = dns })
	lookUp = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		require.Equal(t, "dual", host, "equal texts need no DNS")
		return []netip.Addr{netip.MustParseAddr("::ffff:127.0.0.1"), netip.IPv6Loopback()}, nil
	}
	for url, want := range map[string]bool{
		"http://[::1]:1": true, "http://[0:0::1]:1": true, urlA: true,
		urlB: false, "https://[::1]:1": false, "http://127.0.0.2:1": false,
	} {
		members := []cluster.Member{added(1, url), added(2, "http://z:1"), added(3, "http://y:1")}
		named, err := matchMembers(t.Context(), members, map[string][]string{
			"a": {"http://y:1"}, "b": {"http://z:1"}, "c": {"http://dual:1"}})
		if !want {
			require.ErrorContains(t, err, "no match found", url)
			continue
		}
		require.NoError(t, err, url)
		require.Equal(t,
			map[string]cluster.Member{"a": members[2], "b": members[1], "c": members[0]}, named)
	}
}
