package peer

import (
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/test/memnet"
)

func TestBesideWhichReleasesAMemberRuns(t *testing.T) {
	level := func(n string) http.Header { return http.Header{headerV2: {"1"}, headerLevel: {n}} }
	named := func(release string) http.Header {
		return http.Header{headerLevel: {"4"}, headerRelease: {release}}
	}
	likeEtcd := http.Header{headerVersion: {firstVersion}}
	for name, c := range map[string]struct {
		head   http.Header // of the response that begins a stream
		status int         // of all other responses
		want   error
	}{
		"etcd":                 {likeEtcd, 404, nil},
		"0.1.0":                {likeEtcd, 412, errTooOld},
		"0.2.0":                {level(""), 404, errTooOld},
		"0.4.0":                {level("3"), 404, errTooOld},
		"0.9.0":                {level("4"), 404, errTooOld},
		"a named old release":  {named("0.9.9"), 404, errTooOld},
		"the previous release": {named(buildinfo.Previous), 404, nil},
		"this release":         {named(buildinfo.Version), 404, nil},
		"a later release":      {named("7.0.0"), 404, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			page := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(c.status) }
			at, err := url.Parse(memnet.HTTPServer(t, http.HandlerFunc(page)).URL)
			require.NoError(t, err)
			me := newMemoryMember(t, 1, nil).t
			me.SetPeers([]cluster.Member{{ID: 2}})
			require.Equal(t, c.want, me.peer(2).checkStreamRelease(at, c.head), name)

			request := c.head.Clone()
			if name == "0.1.0" {
				request.Set(headerV2, "1")
			}
			require.Equal(t, c.want, checkRelease(request), name)
		})
	}
}

func TestARefusedMemberCanShowTheWholeReason(t *testing.T) {
	require.ErrorContains(t, precondition([]byte(errTooOld.Error())), errTooOld.Error())
}

// A request for a vote could depose the leader of the old members.
func TestARefusedMemberGetsNoMessageUntilItIsUpgraded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var messages atomic.Int32
		page := func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == pathRaft {
				messages.Add(1)
			}
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		other := memnet.HTTPServer(t, http.HandlerFunc(page))
		at, err := url.Parse(other.URL)
		require.NoError(t, err)
		me := newMemoryMember(t, 1, nil).t
		me.SetPeers([]cluster.Member{{ID: 2, PeerURLs: []string{other.URL}}})
		voteBeside := func(release string) error {
			err := me.peer(2).checkStreamRelease(at,
				http.Header{headerLevel: {"4"}, headerRelease: {release}})
			me.peer(2).send(&raftpb.Message{Type: raftpb.MsgVote.Enum(), To: new(uint64(2))})
			time.Sleep(time.Second)
			return err
		}

		require.ErrorIs(t, voteBeside("0.8.0"), errTooOld)
		require.Zero(t, messages.Load())
		require.NoError(t, voteBeside(buildinfo.Previous))
		require.Positive(t, messages.Load())
	})
}
