package peer

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/memnet"
)

func answering(status int, body string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	})
}

// The texts are those of etcd 3.4 to 3.7, and of all releases of cairn.
func TestOnlyAMemberReportsARemoval(t *testing.T) {
	const removed = `{"message":"cannot process message from removed member"}`
	me := &identity{cluster: 0xc1}
	for _, tc := range []struct {
		status  int
		cluster string
		body    string
		want    bool
	}{
		{403, "c1", removed, true},
		{410, "c1", "removed member\n", true},
		{403, "", removed, false},
		{410, "", "removed member\n", false},
		{403, "c2", removed, false},
		{403, "c1", "<h1>Forbidden</h1>", false}, // a server that repeats the headers
		{410, "c1", "", false},
		{403, "c1", `{"message":"cannot process message to mismatch member"}`, false},
	} {
		err := me.refusal(answer{status: tc.status, head: http.Header{headerCluster: {tc.cluster}},
			body: []byte(tc.body)})
		require.Error(t, err)
		require.Equal(t, tc.want, errors.Is(err, errRemoved), tc)
	}
}

func FuzzAnswerOfAStranger(f *testing.F) {
	f.Add(403, "", textRemoved)
	f.Add(412, "", errOtherCluster.Error())
	f.Add(204, "c2", "")
	f.Fuzz(func(t *testing.T, status int, of, body string) {
		me := &identity{cluster: 0xc1}
		err := me.refusal(answer{status: status, head: http.Header{headerCluster: {of}},
			body: []byte(body)})
		if of != "c1" {
			require.Error(t, err)
			require.NotErrorIs(t, err, errRemoved)
		}
		if of == "" {
			require.NotErrorIs(t, err, errOtherCluster)
			require.NotErrorIs(t, err, errOtherHistory)
		}
	})
}

func TestAWebServerAtAPeerURL(t *testing.T) {
	for _, status := range []int{200, 202, 204, 301, 401, 403, 404, 410, 412, 500} {
		for _, body := range []string{"{}", "12345", textRemoved, errOtherCluster.Error()} {
			t.Run(fmt.Sprint(status, " ", body), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					at := memnet.HTTPServer(t, answering(status, body)).URL
					meetsStranger(t, at)
					asksStranger(t, at)
				})
			})
		}
	}
}

func meetsStranger(t *testing.T, at string) {
	a := newMemoryMember(t, 1, nil)
	a.t.SetPeers([]cluster.Member{a.self(), {ID: 2, PeerURLs: []string{at}}})
	a.t.Send([]*raftpb.Message{beat(1, 2, 1)})
	time.Sleep(50 * time.Millisecond)
	require.True(t, a.look(func() bool { return len(a.expelled) == 0 && a.unreachable[2] > 0 }))
	require.False(t, a.t.Peers()[0].Active)
	require.ErrorContains(t, a.t.Peers()[0].LastError, textStranger)
}

func asksStranger(t *testing.T, at string) {
	c, ctx := NewClient(nil, nil, time.Second).Via(memnet.DialContext), t.Context()
	defer c.Close()
	require.NoError(t, c.CheckSecret(ctx, at))
	_, _, err := c.Members(ctx, at)
	require.Error(t, err)
	_, _, err = c.Version(ctx, at)
	require.Error(t, err)
	_, err = c.HashKV(ctx, at, testCluster, 1, nil)
	require.Error(t, err)
	_, err = c.Digest(ctx, at, testCluster, 0, 1)
	require.Error(t, err)
	_, err = c.Witness(ctx, testCluster, cluster.Member{ID: 2, PeerURLs: []string{at}})
	require.Error(t, err)
	_, err = c.Presence(ctx, at)
	require.Error(t, err)
	require.NotErrorIs(t, err, ErrSecret)
	_, err = c.Recover(ctx, at, RecoveryRequest{})
	require.Error(t, err)
	require.NotErrorIs(t, err, ErrSecret)
}

// A member of another cluster answers without a look at the request, as etcd 3.4 does.
func TestChecksumsOfAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		mux.Handle("/", newMemoryMember(t, 1, nil).handler())
		mux.Handle(DigestPath, DigestHandler(testCluster, nil))
		mux.HandleFunc(pathHashKV, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(headerCluster, cluster.ID(testCluster).String())
			_, _ = io.WriteString(w, `{"hash":7}`)
		})
		at := memnet.HTTPServer(t, mux).URL
		c := NewClient(nil, nil, time.Second).Via(memnet.DialContext)
		defer c.Close()
		_, err := c.Digest(t.Context(), at, testCluster+1, 0, 1)
		require.ErrorContains(t, err, errOtherCluster.Error())
		_, err = c.HashKV(t.Context(), at, testCluster+1, 1, nil)
		require.ErrorIs(t, err, wire.ErrClusterIDMismatch)
	})
}

func TestErrorsNameTheProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := memnet.HTTPServer(t, answering(403, "Access denied"))
		proxy, err := url.Parse(server.URL)
		require.NoError(t, err)
		proxy.User = url.UserPassword("ann", "password")
		c := NewClient(nil, nil, time.Second).Via(memnet.DialContext)
		defer c.Close()
		c.transports.tcp.Proxy = http.ProxyURL(proxy)
		for _, member := range []string{"http://m1.invalid:2380", "https://m1.invalid:2380"} {
			_, _, err := c.Members(t.Context(), member)
			require.ErrorContains(t, err, textProxy+" "+proxy.Host)
			require.NotContains(t, err.Error(), "password")
		}
	})
}
