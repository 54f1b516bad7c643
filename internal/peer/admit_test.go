package peer

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/peer/admission"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/test/memnet"
)

// signingMember keeps its keys over restarts. A testMember without them is like an etcd.
type signingMember struct {
	*testMember
	disk admission.Stored
}

func newSigningMember(t *testing.T, id cluster.ID) *signingMember {
	m := &signingMember{testMember: newMemoryMember(t, id, nil)}
	m.restart(m.addr, true)
	return m
}

func (m *signingMember) restart(addr string, signs bool) {
	m.stop()
	m.start(func(cfg *Config) {
		if signs {
			cfg.Keyring = admission.New(admission.Config{Cluster: testCluster, Member: m.id,
				Removed: m.Removed, Stored: m.disk,
				Save: func(s admission.Stored) error {
					m.disk = s
					return nil
				}})
		}
	})
	m.listen(addr)
}

// listAs gives some members a list, and lets them connect.
func listAs(list []cluster.Member, members ...*signingMember) {
	for _, m := range members {
		m.t.SetPeers(list)
	}
	time.Sleep(2 * probeEvery)
}

func signingCluster(t *testing.T) (a, b, c *signingMember, list []cluster.Member) {
	a, b, c = newSigningMember(t, 1), newSigningMember(t, 2), newSigningMember(t, 3)
	list = []cluster.Member{a.self(), b.self(), c.self()}
	listAs(list, a, b, c)
	return a, b, c, list
}

// reaches reports whether raft on the other member gets a message of this one.
func (m *signingMember) reaches(to *signingMember) bool {
	count := func() int {
		to.mu.Lock()
		defer to.mu.Unlock()
		return len(to.got)
	}
	before := count()
	m.t.Send([]*raftpb.Message{{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(m.id)),
		To: new(uint64(to.id))}})
	time.Sleep(time.Second)
	return count() > before
}

// unsigned sends a request with all the headers of an etcd that has the ID from.
func unsigned(t *testing.T, to *signingMember, from, method, path string) *http.Response {
	req, err := http.NewRequestWithContext(t.Context(), method, to.url+path, nil)
	require.NoError(t, err)
	req.Header = http.Header{headerFrom: {from}, headerTo: {to.id.String()},
		headerCluster: {testCluster.String()}, headerVersion: {"3.7.3"},
		headerMinVersion: {"3.0.0"}, headerPeerURLs: {"http://127.0.0.1:1"}}
	way := &http.Transport{DialContext: memnet.DialContext, DisableKeepAlives: true}
	resp, err := way.RoundTrip(req)
	require.NoError(t, err)
	t.Cleanup(func() { _ = resp.Body.Close() })
	return resp
}

func requireClosed(t *testing.T, members ...*signingMember) {
	t.Helper()
	for _, m := range members {
		peers := len(m.t.Peers())
		for _, route := range []string{"POST /raft", "GET /raft/stream/message/3",
			"GET /raft/stream/msgapp/9", "GET /raft/stream/calls/3", "POST /raft/snapshot",
			"POST /raft/transfer", "POST /raft/piece", "POST /leases", "POST /leases/many",
			"POST /leases/internal", "GET /members/hashkv"} {
			method, path, _ := strings.Cut(route, " ")
			for _, from := range []string{"1", "9"} {
				require.Equal(t, http.StatusUnauthorized,
					unsigned(t, m, from, method, path).StatusCode, "%s at %s", route, m.id)
			}
		}
		require.Len(t, m.t.Peers(), peers, "the stranger has become a remote")
	}
}

func TestAMemberThatIsAloneRefusesRaftAndLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newSigningMember(t, 1)
		listAs([]cluster.Member{a.self()}, a)
		requireClosed(t, a)
		for _, path := range []string{pathMembers, pathVersion, pathProbing} {
			require.Equal(t, http.StatusOK, unsigned(t, a, "9", http.MethodGet, path).StatusCode)
		}
	})
}

func TestMembersThatSignServeOnlyEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c, list := signingCluster(t)
		requireClosed(t, a, b, c)
		require.True(t, a.reaches(b) && b.reaches(c) && c.reaches(a))

		c.stop() // neither a member that is down opens the port, nor a web server in its place
		listener, err := memnet.Listen("tcp", c.addr)
		require.NoError(t, err)
		web := &http.Server{Handler: http.NotFoundHandler()}
		go func() { _ = web.Serve(listener) }()
		defer func() { _ = web.Close() }()
		a.restart(a.addr, true)
		listAs(list, a)
		requireClosed(t, a, b)
	})
}

func TestAMovedMemberIsServedWhereNobodyReachesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c, list := signingCluster(t)
		c.restart(ports.Free(t), true)
		a.restart(a.addr, true)
		listAs(list, a, c)
		require.True(t, c.reaches(a) && a.reaches(c) && c.reaches(b))
		requireClosed(t, a, b, c)

		a.mu.Lock()
		a.ttl = func(_ context.Context, id int64, _ bool) (*pb.LeaseTimeToLiveResponse, error) {
			return &pb.LeaseTimeToLiveResponse{ID: id, TTL: 5}, nil
		}
		a.mu.Unlock()
		client := NewClient(nil, nil, time.Second).Via(memnet.DialContext)
		defer client.Close()
		_, err := client.TimeToLive(t.Context(), a.url, 1, true)
		require.ErrorContains(t, err, "only for members")
		client.SpeakFor(c.t)
		a.restart(a.addr, true) // the first request has the old challenge
		a.t.SetPeers(list)
		left, err := client.TimeToLive(t.Context(), a.url, 1, true)
		require.NoError(t, err)
		require.EqualValues(t, 5, left.TTL)
	})
}

// Behind NAT, only the members of its own site reach the joiner at its listed address.
func TestAJoinerThatOnlyOneMemberReachesIsServedByAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _, list := signingCluster(t)
		d := newSigningMember(t, 4)
		hidden := cluster.Member{ID: d.id, PeerURLs: []string{"http://" + ports.Free(t)}}
		listAs(append(list[:3:3], hidden), b, d)
		require.False(t, d.reaches(b))
		listAs(append(list[:3:3], d.self()), a)
		require.True(t, d.reaches(b) && b.reaches(d))
		requireClosed(t, a, b, d)
	})
}

func TestAMemberFarBehindServesANewMemberWhenAllThatItKnowsAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, behind, list := signingCluster(t)
		behind.stop()
		d := newSigningMember(t, 4)
		listAs(append(list[:3:3], d.self()), a, b, d)
		a.stop()
		b.stop()
		behind.restart(behind.addr, true)
		listAs(list, behind)
		require.True(t, d.reaches(behind) && behind.reaches(d))
		requireClosed(t, behind)
	})
}

func TestAMemberFarBehindServesANewEtcd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, behind, list := signingCluster(t)
		etcd := newSigningMember(t, 4)
		etcd.restart(etcd.addr, false)
		listAs(append(list[:3:3], etcd.self()), a, etcd)
		require.True(t, etcd.reaches(a) && etcd.reaches(behind))
		a.mu.Lock()
		a.removed[etcd.id] = true
		a.mu.Unlock()
		listAs(list, a)
		requireClosed(t, a, behind)
	})
}

func TestThePortOpensForARollbackAndClosesAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c, list := signingCluster(t)
		c.restart(c.addr, false)
		listAs(list, c)
		require.True(t, c.reaches(a) && a.reaches(c) && c.reaches(b))
		require.Equal(t, []cluster.ID{c.id}, a.t.cfg.Keyring.Unsigned())

		b.stop() // so nobody replaces the stream that a stranger opens in its name
		stream := unsigned(t, a, "2", http.MethodGet, "/raft/stream/message/2")
		require.Equal(t, http.StatusOK, stream.StatusCode)
		c.restart(c.addr, true)
		listAs(list, c)
		require.Nil(t, a.t.peer(b.id).message.Load())
		_, _ = io.Copy(io.Discard, stream.Body)
		requireClosed(t, a, c)
	})
}

func TestARemovedMemberLearnsItAtAClosedPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, c, list := signingCluster(t)
		a.mu.Lock()
		a.removed[c.id] = true
		a.mu.Unlock()
		listAs(list[:2], a)
		require.NotEmpty(t, c.t.RemovedBy())
		require.Equal(t, http.StatusGone,
			unsigned(t, a, "3", http.MethodGet, "/raft/stream/message/3").StatusCode)
		require.Equal(t, http.StatusForbidden, unsigned(t, a, "3", "POST", pathRaft).StatusCode)
		require.Equal(t, http.StatusUnauthorized,
			unsigned(t, a, "3", "POST", pathLeases).StatusCode)
	})
}
