// Package fakekv is a small stand-in for a server of the v3 API, for the tests of
// the client and of etcdctl. It keeps one keyspace with its whole history in
// memory, answers with fixed ids, so that outputs can be compared byte by byte,
// and can be told to fail. It must never be used outside tests.
package fakekv

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/cairn-kv/cairn/internal/base/ports"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// The ids that every response carries.
const (
	ClusterID = 0xcdf818194e3a8c32
	MemberID  = 0x8e9e05c52164694d
	Term      = 2
	LeaseID   = 0x694d7550f0e4bb0c
)

// AddedID is the ID of a member that MemberAdd adds.
const AddedID = 0xced000fda4d05edf

// Server is the fake. Fields in the first group may be set while no call runs.
type Server struct {
	// Other makes the server a member of another cluster.
	Other bool
	// Lagging makes the comparisons of a serializable transaction find no keys.
	Lagging bool

	pb.UnimplementedKVServer
	pb.UnimplementedWatchServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedAuthServer

	// Hook sees every unary call and stream opening before it is served; an
	// error is the answer. Stream openings have a nil request.
	Hook func(ctx context.Context, method string, req any) error
	// OnWatch sees every request of a watch stream; a response is sent in
	// place of serving it, an error ends the stream.
	OnWatch func(*pb.WatchRequest) (*pb.WatchResponse, error)
	// OwnWatchIDs makes the server ignore the numbers that clients give to their watches, as
	// some proxies do.
	OwnWatchIDs bool
	// StatusResponse, HashKVResponse and Blob are what those calls answer.
	StatusResponse *pb.StatusResponse
	HashKVResponse *pb.HashKVResponse
	Blob           []byte
	BlobVersion    string
	LeaseTTL       int64 // remaining seconds TimeToLive tells, 0: what was granted

	Addr string // host:port

	mu        sync.Mutex
	changed   chan struct{} // closed and replaced at every change
	rev       int64
	compacted int64
	kvs       map[string]*mvccpb.KeyValue
	events    []*mvccpb.Event
	leases    map[int64]int64
	members   []*pb.Member
	alarms    []*pb.AlarmMember
	auth      authState
	limits    []*structpb.Struct
	calls     []Call

	open   func(network, addr string) (net.Listener, error)
	grpc   *grpc.Server
	lis    net.Listener
	served chan struct{} // closed when grpc has let go of lis
}

// Call is one call the server got: its method without the package, and its
// request, and the metadata.
type Call struct {
	Method string
	Req    any
	MD     metadata.MD
}

// Start runs a fake on a free port until the test ends.
func Start(t testing.TB) *Server { return StartOn(t, net.Listen) }

// StartOn is Start on another network, such as that of package memnet.
func StartOn(t testing.TB, listen func(network, addr string) (net.Listener, error)) *Server {
	t.Helper()
	s := &Server{
		open: listen,
		rev:  1, kvs: map[string]*mvccpb.KeyValue{}, leases: map[int64]int64{},
		changed: make(chan struct{}),
		members: []*pb.Member{{
			ID: MemberID, Name: "m1",
			PeerURLs:   []string{"http://localhost:2380"},
			ClientURLs: []string{"http://localhost:2379"},
		}},
	}
	s.auth.init()
	s.listen(t, ports.Free(t))
	t.Cleanup(s.Stop)
	return s
}

func (s *Server) listen(t testing.TB, addr string) {
	t.Helper()
	lis, err := s.open("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	s.lis, s.Addr = lis, lis.Addr().String()
	s.grpc = grpc.NewServer(grpc.UnaryInterceptor(s.unary), grpc.StreamInterceptor(s.stream))
	pb.RegisterKVServer(s.grpc, s)
	pb.RegisterWatchServer(s.grpc, s)
	pb.RegisterLeaseServer(s.grpc, s)
	pb.RegisterClusterServer(s.grpc, s)
	pb.RegisterMaintenanceServer(s.grpc, s)
	pb.RegisterAuthServer(s.grpc, s)
	s.grpc.RegisterService(&limitsDesc, s)
	s.served = make(chan struct{})
	go func(g *grpc.Server, done chan struct{}) {
		defer close(done)
		_ = g.Serve(lis) // ends with Stop
	}(s.grpc, s.served)
}

// Stop cuts all connections; Restart serves on the same address again, with the
// same data.
func (s *Server) Stop() {
	s.grpc.Stop()
	<-s.served
	_ = s.lis.Close()
}

func (s *Server) Restart(t testing.TB) {
	t.Helper()
	s.listen(t, s.Addr)
}

// Empty takes the history back to its beginning, as the restore of an old backup does. Call it
// while the server is stopped. other is for Other.
func (s *Server) Empty(other bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Other = other
	s.rev, s.compacted, s.kvs, s.events = 1, 0, map[string]*mvccpb.KeyValue{}, nil
}

const prefix = "/etcdserverpb."

func (s *Server) note(ctx context.Context, full string, req any) error {
	md, _ := metadata.FromIncomingContext(ctx)
	method := strings.TrimPrefix(full, prefix)
	s.mu.Lock()
	s.calls = append(s.calls, Call{method, req, md})
	hook := s.Hook
	s.mu.Unlock()
	if hook != nil {
		return hook(ctx, method, req)
	}
	return nil
}

// SetHook sets Hook while calls may run, such as the renewals of a session.
func (s *Server) SetHook(hook func(ctx context.Context, method string, req any) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Hook = hook
}

func (s *Server) unary(
	ctx context.Context, req any, info *grpc.UnaryServerInfo, h grpc.UnaryHandler,
) (any, error) {
	if err := s.note(ctx, info.FullMethod, req); err != nil {
		return nil, err
	}
	return h(ctx, req)
}

func (s *Server) stream(
	srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, h grpc.StreamHandler,
) error {
	if err := s.note(ss.Context(), info.FullMethod, nil); err != nil {
		return err
	}
	return h(srv, ss)
}

// Calls returns the calls of one method so far.
func (s *Server) Calls(method string) []Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []Call
	for _, c := range s.calls {
		if c.Method == method {
			out = append(out, c)
		}
	}
	return out
}

// header is that of a response. The caller holds s.mu.
func (s *Server) header() *pb.ResponseHeader {
	id := uint64(ClusterID)
	if s.Other {
		id++
	}
	return &pb.ResponseHeader{ClusterId: id, MemberId: MemberID, Revision: s.rev,
		RaftTerm: Term}
}

// Rev is the current revision.
func (s *Server) Rev() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rev
}
