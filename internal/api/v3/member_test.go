package v3

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// member is a Backend over a state machine in memory. It applies each command at once.
type member struct {
	Backend // nil: a call that the test does not expect panics

	mu      sync.Mutex
	machine *machine.Machine
	hub     *watch.Hub
	index   uint64
	leases  atomic.Int64
	// leaderless is how many more calls of Leader return 0.
	leaderless atomic.Int64
	// If answer is set, it is the result of every command, and nothing is applied.
	answer *machine.Result
	// If limits is set, it replaces the limits of the state machine.
	limits *limits.Set
}

func newMember(t testing.TB) *member {
	m, err := machine.Open(machine.Config{MaxLearners: 1}, mem.New())
	require.NoError(t, err)
	b := &member{machine: m, hub: watch.NewHub(nil, 1, 2)}
	b.leases.Store(100)
	entries, err := cluster.BootstrapEntries(
		[]cluster.Member{{ID: b.MemberID(), PeerURLs: []string{"http://127.0.0.1:1"}}})
	require.NoError(t, err)
	for _, e := range entries {
		_, err := b.apply(e)
		require.NoError(t, err)
	}
	return b
}

func (b *member) apply(e *raftpb.Entry) (machine.Result, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.index++
	index, term := b.index, uint64(1)
	e.Index, e.Term = &index, &term
	var eff machine.Effects
	if err := b.machine.Apply([]*raftpb.Entry{e}, &eff); err != nil || len(eff.Results) == 0 {
		return machine.Result{}, err
	}
	return eff.Results[0], eff.Results[0].Err
}

func (b *member) ProposeAs(_ context.Context, id auth.Identity, kind wire.Kind, body []byte) (
	machine.Result, error) {
	if b.answer != nil {
		return *b.answer, nil
	}
	c := wire.Command{ID: 1, User: id.User, AuthRevision: id.Revision, Kind: kind, Body: body}
	return b.apply(&raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Data: wire.AppendCommand(nil,
		&c)})
}

// must applies a command that must succeed.
func (b *member) must(t testing.TB, kind wire.Kind, m proto.Message) {
	body, err := proto.Marshal(m)
	require.NoError(t, err)
	_, err = b.ProposeAs(t.Context(), auth.Identity{}, kind, body)
	require.NoError(t, err)
}

// addUsers enables authentication, with the users root and ann. The role of ann may read and write
// all keys from a/ on.
func (b *member) addUsers(t testing.TB) {
	for _, name := range []string{auth.Root, "ann"} {
		b.must(t, wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: name, HashedPassword: "eA=="})
		b.must(t, wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: name})
		b.must(t, wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{User: name, Role: name})
	}
	b.must(t, wire.KindAuthRoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{Name: "ann",
		Perm: permission("a/", "a0")})
	b.must(t, wire.KindAuthEnable, &pb.AuthEnableRequest{})
}

func (b *member) View() *machine.View {
	v := b.machine.View()
	if b.limits != nil {
		other := *v
		other.Limits = b.limits
		v = &other
	}
	return v
}

func (b *member) Read(ctx context.Context) error { return ctx.Err() }

func (b *member) MemberID() cluster.ID          { return 0xa1 }
func (b *member) ClusterID() cluster.ID         { return 0xc1 }
func (b *member) IsLeader() bool                { return true }
func (b *member) Committed() uint64             { return b.index }
func (b *member) Size() engine.Sizes            { return engine.Sizes{} }
func (b *member) RequestTimeout() time.Duration { return time.Second }
func (b *member) Hub() *watch.Hub               { return b.hub }
func (b *member) NewLeaseID() int64             { return b.leases.Add(1) }

func (b *member) Leader() cluster.ID {
	if b.leaderless.Add(-1) >= 0 {
		return 0
	}
	return 0xa1
}

// newTestServer makes a server for the member. Every token is the name of its user.
func newTestServer(t testing.TB, b Backend, change func(*Config)) *Server {
	cfg := Config{
		MaxRequestBytes:  1 << 20,
		MaxTxnOps:        128,
		Connections:      Connections{MaxStreams: 100},
		ElectionTimeout:  time.Hour,
		ProgressInterval: time.Hour,
		Health:           &hangingDisk{},
		Logger:           slog.New(slog.DiscardHandler),
		Metrics:          NewMetrics(prometheus.NewRegistry(), false),
		Users: access.New(func() *auth.View {
			return b.View().Auth
		}, b.Read, named{}, nil),
	}
	if change != nil {
		change(&cfg)
	}
	s := New(b, cfg)
	t.Cleanup(func() { s.Stop(); close(s.quit); s.following.Wait() })
	return s
}

// calledAs returns the context of a call of a user. An empty name stands for no user.
func calledAs(ctx context.Context, user string) context.Context {
	if user == "" {
		return ctx
	}
	return metadata.NewIncomingContext(ctx, metadata.Pairs("token", user))
}

// BenchmarkCalls measures a put and a get in the gRPC handler and its interceptor, without sockets,
// log and disk.
func BenchmarkCalls(b *testing.B) {
	put, err := proto.Marshal(&pb.PutRequest{Key: []byte("a/1"), Value: make([]byte, 100)})
	require.NoError(b, err)
	get, err := proto.Marshal(&pb.RangeRequest{Key: []byte("a/1")})
	require.NoError(b, err)
	for _, user := range []string{"", "ann", "sampled"} {
		m := newMember(b)
		m.must(b, wire.KindPut, &pb.PutRequest{Key: []byte("a/1"), Value: make([]byte, 100)})
		var samples *access.Samples
		switch user {
		case "ann":
			m.addUsers(b)
		case "sampled":
			user, samples = "", &access.Samples{}
		}
		m.answer = &machine.Result{Rev: 2, Term: 1}
		s := newTestServer(b, m, func(c *Config) { c.Samples = samples })
		desc := kvDesc(&kvServer{s.interceptor.service})
		for name, body := range map[string][]byte{"Put": put, "Range": get} {
			handler := methodOf(desc, name)
			b.Run(
				name+"/"+map[bool]string{true: "authentication", false: "plain"}[user != ""]+
					map[bool]string{true: "+samples"}[samples != nil],
				func(b *testing.B) {
					ctx := calledAs(b.Context(), user)
					decode := func(v any) error { v.(*raw).b = body; return nil }
					b.ReportAllocs()
					for b.Loop() {
						if _, err := handler(nil, ctx, decode, s.interceptor.unary); err != nil {
							b.Fatal(err)
						}
					}
				},
			)
		}
	}
}

func methodOf(d *grpc.ServiceDesc, name string) grpc.MethodHandler {
	for _, m := range d.Methods {
		if m.MethodName == name {
			return m.Handler
		}
	}
	panic(name)
}

// named is a token provider whose tokens are the names of users.
type named struct{ token.Provider }

func (named) Identify(_ context.Context, name string, revision uint64) (auth.Identity, error) {
	return auth.Identity{User: name, Revision: revision}, nil
}

func permission(key, end string) *authpb.Permission {
	return &authpb.Permission{PermType: authpb.READWRITE, Key: []byte(key), RangeEnd: []byte(end)}
}

func (b *member) Submit(ctx context.Context, q machine.Request) (machine.Pending, error) {
	kind, body, err := b.View().Carry(q.Kind, q.Body, q.Repeat)
	if err != nil {
		return nil, err
	}
	res, err := b.ProposeAs(ctx, q.Identity, kind, body)
	return applied{res, err}, nil
}

// applied is a command that needs no wait.
type applied struct {
	res machine.Result
	err error
}

func (a applied) Notify(ready func())           { ready() }
func (a applied) Wait() (machine.Result, error) { return a.res, a.err }
