package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/testtime"
)

const testCluster = cluster.ID(0xc1)

// testMember is a member with a real Transport. Everything else is simulated.
type testMember struct {
	tb   testing.TB
	id   cluster.ID
	addr string
	url  string
	t    *Transport
	srv  *http.Server
	keys *clustersecret.Keys // nil for no cluster secret

	inMemory  bool
	serving   sync.WaitGroup
	onProcess func(*raftpb.Message)

	mu          sync.Mutex
	got         []*raftpb.Message
	snapshots   [][]byte
	removed     map[cluster.ID]bool
	unreachable map[cluster.ID]int
	sent        []error
	expelled    []error
	down        []cluster.ID
	processErr  error
	keep        func(m *raftpb.Message, image io.Reader) error
	members     []cluster.Member
	lease       func(ctx context.Context, id int64) (int64, error)
	ttl         func(ctx context.Context, id int64, keys bool) (*pb.LeaseTimeToLiveResponse, error)
	promote     func(ctx context.Context, id cluster.ID) ([]cluster.Member, error)
	hash        func(rev int64) (*pb.HashKVResponse, error)
	downgrade   func() (bool, error)

	forwarder atomic.Pointer[wire.Forwarder] // of the last renewal
}

func newTestMember(tb testing.TB, id cluster.ID, onProcess func(*raftpb.Message)) *testMember {
	return newKeyedMember(tb, id, nil, onProcess)
}

// newKeyedMember returns a member with a cluster secret.
func newKeyedMember(
	tb testing.TB, id cluster.ID, keys *clustersecret.Keys, onProcess func(*raftpb.Message),
) *testMember {
	m := &testMember{tb: tb, id: id, keys: keys, onProcess: onProcess,
		removed: map[cluster.ID]bool{}, unreachable: map[cluster.ID]int{}}
	m.listen(ports.Free(tb))
	m.start(nil)
	tb.Cleanup(m.stop)
	return m
}

// newMemoryMember returns a member for a test in virtual time.
func newMemoryMember(tb testing.TB, id cluster.ID, onProcess func(*raftpb.Message)) *testMember {
	m := &testMember{tb: tb, id: id, inMemory: true, onProcess: onProcess,
		removed: map[cluster.ID]bool{}, unreachable: map[cluster.ID]int{}}
	m.listen(ports.Free(tb))
	m.start(nil)
	tb.Cleanup(m.stop)
	return m
}

func dialInMemory(all ...*transports) {
	for _, r := range all {
		r.dial = memnet.DialContext
	}
}

func (m *testMember) listen(addr string) net.Listener {
	listen := net.Listen
	if m.inMemory {
		listen = memnet.Listen
	}
	l, err := listen("tcp", addr)
	require.NoError(m.tb, err)
	m.addr = l.Addr().String()
	m.url = "http://" + m.addr
	m.srv = &http.Server{ConnContext: clustersecret.Context}
	m.srv.Handler = m.keys.Guard(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.handler().ServeHTTP(w, r)
	}), forAnyone)
	serve := net.Listener(l)
	if m.keys != nil {
		serve = keyedListener{l, m.keys}
	}
	m.serving.Go(func() { _ = m.srv.Serve(serve) })
	return l
}

// keyedListener accepts only members that know the secret.
type keyedListener struct {
	net.Listener
	keys *clustersecret.Keys
}

func (l keyedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		_ = c.SetDeadline(time.Now().Add(testtime.Limit()))
		s := tls.Server(c, l.keys.Server())
		if s.Handshake() == nil {
			if m, err := l.keys.Accept(s); err == nil {
				return m, m.SetDeadline(time.Time{})
			}
		}
		_ = c.Close()
	}
}

func (m *testMember) handler() http.Handler {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.t.Handler()
}

func (m *testMember) start(change func(*Config)) {
	cfg := Config{ID: m.id, ClusterID: testCluster, PeerURLs: []string{m.url}, Version: "3.7.3",
		MinClusterVersion: "3.0.0", Raft: m, Member: m, Keys: m.keys}
	if os.Getenv("PEER_LOG") != "" {
		cfg.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	if change != nil {
		change(&cfg)
	}
	m.mu.Lock()
	m.t = New(cfg)
	if m.inMemory {
		dialInMemory(m.t.streams, m.t.pipeline, m.t.snapshots, m.t.pieces)
	}
	m.mu.Unlock()
}

// stop ends the member like a killed process.
func (m *testMember) stop() {
	_ = m.srv.Close()
	m.serving.Wait() // until the port is free
	m.t.Stop()
}

func (m *testMember) self() cluster.Member {
	return cluster.Member{ID: m.id, PeerURLs: []string{m.url}, Name: fmt.Sprintf("m%d", m.id),
		ClientURLs: []string{"http://c"}}
}

// connect makes all members peers of each other, and waits until every stream is open.
func connect(tb testing.TB, all ...*testMember) {
	var members []cluster.Member
	for _, m := range all {
		members = append(members, m.self())
	}
	for _, m := range all {
		m.t.SetPeers(members)
	}
	for _, a := range all {
		for _, b := range all {
			if a != b {
				a.awaitStreams(tb, b.id)
			}
		}
	}
}

func (m *testMember) awaitStreams(tb testing.TB, to cluster.ID) {
	testtime.Until(tb, "both streams", func() bool {
		p := m.t.peer(to)
		return p != nil && p.app.Load() != nil && p.message.Load() != nil
	})
}

func (m *testMember) Process(_ context.Context, msg *raftpb.Message) error {
	if m.onProcess != nil {
		m.onProcess(msg)
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.got = append(m.got, msg)
	return m.processErr
}

func (m *testMember) received() []*raftpb.Message {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]*raftpb.Message(nil), m.got...)
}

func (m *testMember) await(n int) []*raftpb.Message {
	testtime.Until(m.tb, "the messages", func() bool {
		return len(m.received()) >= n
	})
	return m.received()
}

func (m *testMember) ProcessSnapshot(
	_ context.Context, msg *raftpb.Message, image io.Reader,
) error {
	m.mu.Lock()
	keep := m.keep
	m.mu.Unlock()
	if keep != nil {
		return keep(msg, image)
	}
	b, err := io.ReadAll(image)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		return err
	}
	m.snapshots = append(m.snapshots, b)
	m.got = append(m.got, msg)
	return nil
}

func (m *testMember) Removed(id cluster.ID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.removed[id]
}

func (m *testMember) Unreachable(id cluster.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unreachable[id]++
}

func (m *testMember) SnapshotSent(_ cluster.ID, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sent = append(m.sent, err)
}

func (m *testMember) Expelled(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expelled = append(m.expelled, err)
}

func (m *testMember) Down(id cluster.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = append(m.down, id)
}

// look runs f while the member's records are locked.
func (m *testMember) look(f func() bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return f()
}

// locked returns a condition that may read the member's records.
func (m *testMember) locked(f func() bool) func() bool {
	return func() bool { return m.look(f) }
}

func (m *testMember) Members() []cluster.Member { return m.members }
func (m *testMember) Version() (string, string) { return "3.7.3", "3.7.0" }

func (m *testMember) Promote(ctx context.Context, id cluster.ID) ([]cluster.Member, error) {
	return m.promote(ctx, id)
}

func (m *testMember) Renew(
	ctx context.Context, via wire.Forwarder, ids []int64,
) (ttls []int64, err error) {
	m.forwarder.Store(&via)
	ttls = make([]int64, len(ids))
	for i := 0; i < len(ids) && err == nil; i++ {
		ttls[i], err = m.lease(ctx, ids[i])
	}
	return ttls, err
}

func (m *testMember) TimeToLive(
	ctx context.Context, id int64, keys bool,
) (*pb.LeaseTimeToLiveResponse, error) {
	return m.ttl(ctx, id, keys)
}

func (m *testMember) HashKV(
	_ context.Context, rev int64, _ *int64,
) (*pb.HashKVResponse, error) {
	return m.hash(rev)
}

func (m *testMember) DowngradeEnabled(context.Context) (bool, error) { return m.downgrade() }

var errTest = errors.Join(errors.New("test"), wire.ErrTimeout)

// forAnyone reports whether a request needs no proof that its sender is a member. Package access
// decides that for a real member.
func forAnyone(r *http.Request) bool {
	return r.URL.Path == pathVersion || r.URL.Path == pathMembers || r.URL.Path == pathProbing
}
