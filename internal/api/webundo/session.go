package webundo

import (
	"context"
	"math"
	"net/http"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	maxResponse = 12 << 20  // the planner reads a shorter page instead of a larger one
	maxCompared = 256 << 20 // bytes that a plan reads, which bounds its temporary files
	ratePause   = 100 * time.Millisecond
)

var errTooLarge = status.Error(codes.ResourceExhausted,
	"this undo is too large for the console. Choose a longer prefix, or use `cairn undo`")

// callerConn calls the member in the name of the sender of an HTTP request.
type callerConn struct {
	rpc.Deputy
	mayRead int64 // bytes of responses
}

// Invoke implements grpc.ClientConnInterface. A rate limit slows it down.
func (c *callerConn) Invoke(
	ctx context.Context, method string, request, response any, _ ...grpc.CallOption,
) error {
	if c.mayRead < 0 {
		return errTooLarge
	}
	for {
		err := c.Deputy.Invoke(ctx, method, request, response)
		if !client.RateLimited(err) || clock.Sleep(ctx, ratePause) != nil {
			c.mayRead -= int64(proto.Size(response.(proto.Message)))
			return err
		}
	}
}

// session is the member as the caller of one request sees it.
type session struct {
	conn     *callerConn
	client   *client.Client
	access   *inspectpb.AccessAnswer
	revision int64 // of the cluster, at checkRead
}

// openSession fails for a caller who is not signed in.
func openSession(ctx context.Context, server *rpc.Server, r *http.Request) (s *session, err error) {
	conn := &callerConn{rpc.Deputy{Server: server, Request: r, MaxResponse: maxResponse},
		math.MaxInt64}
	s = &session{conn: conn, client: client.NewCtxClient(ctx)}
	s.client.KV = client.NewKVFromKVClient(pb.NewKVClient(conn), nil)
	s.access, err = inspectpb.NewInspectClient(conn).Access(ctx, &inspectpb.AccessRequest{})
	return s, err
}

// checkRead fails unless the caller may read all keys of the request.
func (s *session) checkRead(ctx context.Context, q *request) error {
	options := []client.OpOption{client.WithCountOnly()}
	if !q.Exact {
		options = append(options, client.WithPrefix())
	}
	resp, err := s.client.Get(ctx, string(q.Prefix), options...)
	if err != nil {
		return err
	}
	s.revision = resp.Header.Revision
	if max(q.At, q.Seen, q.revisions.Last()) > s.revision {
		return status.Errorf(codes.OutOfRange, "the cluster is only at revision %d", s.revision)
	}
	return nil
}

func (s *session) mayWrite(key string) bool {
	return slices.ContainsFunc(s.access.Writable, func(i *inspectpb.Interval) bool {
		return wire.ParseRange(i.Key, i.RangeEnd).Contains(key)
	})
}

func (s *session) historyAt(revision int64) undo.History {
	page := func(ctx context.Context, q *inspectpb.ChangesRequest) (*inspectpb.ChangesPage, error) {
		return inspectpb.NewPastClient(s.conn).Changes(ctx, q)
	}
	return undo.History{Client: s.client, Revision: revision, Page: page}
}

func (s *session) leaseAlive(ctx context.Context, id int64) (bool, error) {
	resp, err := pb.NewLeaseClient(s.conn).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id})
	return err == nil && resp.TTL >= 0, err
}

// takeWholeChanges adds to the revisions of a request the rest of their marked changes.
func (s *session) takeWholeChanges(ctx context.Context, q *request) (partial bool, _ error) {
	if q.revisions == nil {
		return false, nil
	}
	named := s.historyAt(q.At)
	named.Until = q.revisions.Last()
	whole, marks, err := undo.WholeChanges(q.revisions, math.MaxInt64,
		func(each func(undo.Change) error) error {
			return named.Changes(ctx, q.choice().Range, each)
		})
	if err != nil {
		return false, err
	}
	q.revisions, q.At = whole, whole.First()-1
	return slices.ContainsFunc(marks, (*undo.Mark).Partial), nil
}

// plan compares the present with a revision. The caller closes the plan.
func (s *session) plan(
	ctx context.Context, at int64, choice undo.Choice, onStep func(undo.Step) error,
) (*undo.Plan, error) {
	if at == 0 {
		return nil, status.Error(codes.InvalidArgument, "give at or revisions")
	}
	s.conn.mayRead = maxCompared
	defer func() { s.conn.mayRead = math.MaxInt64 }()
	cluster := undo.Cluster{Client: s.client, LeaseAlive: s.leaseAlive}
	p := undo.NewPlan(cluster, s.historyAt(at), choice, onStep)
	// The search beyond the prefix has its own bounds.
	wide := *s
	wide.conn = &callerConn{s.conn.Deputy, math.MaxInt64}
	p.WideSource, p.Readable = wide.historyAt(at), s.access
	if err := p.Compare(ctx); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}
