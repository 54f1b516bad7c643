package v3

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/redirect"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// interceptor runs before and after the handler of every call (v3-grpc.md section 3): it checks the
// size of the request, the state of this member and the caller's permission, counts the call, and
// writes the audit log.
type interceptor struct {
	*service
	leads *calls // the streams that require a leader
	// longOutage is set by followLeader.
	longOutage atomic.Bool
	// open has the calls that Server.EndStreams ends: streams, and unary calls that wait for a
	// lock.
	open *calls
	// busy is the number of unary calls that are being handled.
	busy       atomic.Int64
	listings   chan struct{} // has an element for each running call of list
	anonymous  streamCounts  // streams of callers without a user
	redirects  *redirect.Redirector
	drawsCalls chan struct{} // see Server.DrawsCalls
	slow       slowCalls
}

// unaryLater is unary, but it may return an rpc.Later.
func (g *interceptor) unaryLater(ctx context.Context, req any, info *grpc.UnaryServerInfo,
	handler grpc.UnaryHandler) (any, error) {
	if r, ok := req.(*raw); ok && len(r.b) <= maxUnestimated && g.cfg.Audit == nil {
		return g.begin(ctx, req, info, handler) // unary would do nothing else
	}
	return g.unary(ctx, req, info, handler)
}

func (g *interceptor) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo,
	handler grpc.UnaryHandler) (any, error) {
	if requestSize(req) > maxUnestimated {
		release, err := g.takeMemory(ctx, info.FullMethod, req)
		if err != nil {
			g.cfg.Metrics.Overloads.Count(err)
			return nil, err
		}
		if release != nil {
			defer release()
		}
	}
	if g.cfg.Tracer != nil {
		g.addKeys(trace.SpanFromContext(ctx), info.FullMethod, req)
	}
	if g.cfg.Audit == nil {
		return g.call(ctx, req, info, handler)
	}
	call := access.NewCall(ctx)
	a := g.beginRecord(call, info.FullMethod)
	resp, err := g.call(context.WithValue(call, notesKey{}, &a.parsed), req, info, handler)
	if !a.parsed.done {
		g.describe(&a.rec, req)
	}
	a.end(resp, err)
	return resp, err
}

func (g *interceptor) call(ctx context.Context, req any, info *grpc.UnaryServerInfo,
	handler grpc.UnaryHandler) (any, error) {
	resp, err := g.begin(ctx, req, info, handler)
	if w, ok := resp.(*pendingWrite); ok {
		return w.Response()
	}
	return resp, err
}

// begin checks a call and runs its handler. It may return a *pendingWrite.
func (g *interceptor) begin(ctx context.Context, req any, info *grpc.UnaryServerInfo,
	handler grpc.UnaryHandler) (any, error) {
	g.busy.Add(1)
	m := g.cfg.Metrics.method(info.FullMethod)
	m.started.Inc()
	m.received.Inc()
	call := unaryCall{g, m, info, ctx, req, time.Now()}
	if g.cfg.Audit == nil && g.View().Auth.Enabled {
		ctx = access.NewCall(ctx)
	}
	resp, err := g.handleOrRedirect(ctx, &call, handler)
	err = g.leadPastLearner(ctx, info.FullMethod, m, err)
	if w, ok := resp.(*pendingWrite); ok {
		w.call = call
		return w, nil
	}
	if err != nil {
		err = loginError(call.ctx, info.FullMethod, err)
	}
	return call.end(resp, err)
}

// handle checks the member and the caller, and runs the handler.
func (g *interceptor) handle(ctx context.Context, c *unaryCall, handler grpc.UnaryHandler) (
	any, error) {
	method := c.info.FullMethod
	if err := g.admit(c.ctx, method, c.m); err != nil {
		return nil, err
	}
	switch err := g.checkCaller(ctx, c.m, c.req); {
	case err != nil:
		return nil, err
	case c.m.row.Shape == methods.Waits:
		return g.callThatWaits(ctx, c.req, handler)
	case isListing(c.m.row, c.req):
		return g.list(ctx, c.req, handler)
	}
	return handler(ctx, c.req)
}

// unaryCall is a call that has begun.
type unaryCall struct {
	g     *interceptor
	m     *methodMetrics
	info  *grpc.UnaryServerInfo
	ctx   context.Context
	req   any
	began time.Time
}

// end counts the call, and returns its outcome.
func (c *unaryCall) end(resp any, err error) (any, error) {
	g, m := c.g, c.m
	defer g.busy.Add(-1)
	if err != nil {
		resp = nil
		g.cfg.Metrics.Overloads.Count(err)
		if code := status.Code(err); code == codes.Unavailable || code == codes.DeadlineExceeded {
			g.redirects.AfterTimeout(c.ctx, access.ClientOf(c.ctx))
		}
	}
	code := rpc.CodeOf(c.ctx, err)
	m.handled(code).Inc()
	took := time.Since(c.began)
	if m.handling != nil {
		m.handling.Observe(took.Seconds())
	}
	if m.row.Shape == methods.Parts {
		took -= partsIn(c.ctx).sending // the time of a unary call ends before it is sent, too
	} else {
		m.sent.Inc() // etcd counts an error, too
	}
	if m.took.ok != nil {
		m.took.observe(took, code)
	}
	if took > cmp.Or(g.cfg.SlowRequest, slowRequest) {
		g.slow.warn(g.cfg.Logger, c, took)
	}
	return resp, err
}

func (g *interceptor) stream(srv any, st grpc.ServerStream, info *grpc.StreamServerInfo,
	handler grpc.StreamHandler) error {
	m := g.cfg.Metrics.method(info.FullMethod)
	if m.row.Shape == methods.Parts {
		return g.parts(srv, st, info.FullMethod, handler)
	}
	m.started.Inc()
	began := time.Now()
	ctx := st.Context()
	if info.FullMethod == pb.Lease_LeaseKeepAlive_FullMethodName {
		ctx = access.ForRenewals(ctx)
	}
	call := access.NewCall(ctx)
	var a *audited // nil without an audit log
	if g.cfg.Audit != nil {
		a = g.beginRecord(call, info.FullMethod)
	}
	described := describeCall(ctx, info.FullMethod, m)
	err := g.redirects.AdmitStream(call, described)
	if err == nil {
		err = g.admit(call, info.FullMethod, m)
	}
	err = g.leadPastLearner(call, info.FullMethod, m, err)
	if err == nil {
		err = g.access.Check(call, m.row.Permission)
	}
	if err == nil && m.row.Permission != access.Anyone && g.isAnonymous(call) {
		if leave, ok := g.enterAnonymous(call); ok {
			defer leave()
		} else {
			err = wire.OverloadAnonymousStreams
		}
	}
	if err == nil {
		err = g.runMovable(call, described, func(ctx context.Context) error {
			counted := &countedStream{ServerStream: st, m: m, ctx: ctx, audited: a}
			if info.IsClientStream {
				counted.call = call
			} else {
				counted.waits = g
			}
			if described.From.ViaGateway {
				return handler(srv, gatewayStream{counted, g.service})
			}
			return handler(srv, counted)
		})
	}
	if a != nil {
		a.end(nil, err)
	}
	g.cfg.Metrics.Overloads.Count(err)
	m.handled(rpc.CodeOf(st.Context(), err)).Inc()
	if m.handling != nil {
		m.handling.Observe(time.Since(began).Seconds())
	}
	return err
}

// callThatWaits handles a unary call that may wait for a lock for as long as its client does. As in
// etcd, it outlasts the loss of the leader: without one, it could not delete its key.
func (g *interceptor) callThatWaits(ctx context.Context, req any, handler grpc.UnaryHandler) (
	resp any, err error) {
	err = g.runEndable(ctx, false, func(ctx context.Context) (err error) {
		resp, err = handler(ctx, req)
		return err
	})
	return resp, err
}

// runEndable runs a call that the server may end before the client does: when the server stops, or
// when the cluster has lost its leader and withLeader is set.
func (g *interceptor) runEndable(ctx context.Context, withLeader bool,
	run func(context.Context) error) error {
	if c := access.ConnectionOf(ctx); c != nil {
		c.Busy(1) // a connection without calls may be closed for a new one
		defer c.Busy(-1)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	leave := g.open.join(cancel)
	defer leave()
	if withLeader {
		leave := g.leads.join(cancel)
		defer leave()
	}
	err := run(ctx)
	if cause := context.Cause(ctx); err != nil &&
		(cause == wire.ErrNoLeader || cause == wire.ErrStopped) {
		return cause
	}
	return err
}

// countedStream counts the messages of a stream. Its context ends when the server ends the call.
type countedStream struct {
	grpc.ServerStream
	m       *methodMetrics
	ctx     context.Context
	call    *access.Call // nil if the client sends only one request
	audited *audited     // nil without an audit log, and after the first message
	waits   *interceptor // set if the call keeps its only request, and has no limit in time
}

func (s *countedStream) Context() context.Context { return s.ctx }

// Unwrap implements rpc.Wrapper.
func (s *countedStream) Unwrap() grpc.ServerStream { return s.ServerStream }

func (s *countedStream) SendMsg(m any) error {
	if err := s.ctx.Err(); err != nil {
		return status.FromContextError(err).Err()
	}
	messages := 1
	if b, ok := m.(*rpc.Bundle); ok {
		messages = b.Count()
	}
	err := s.ServerStream.SendMsg(m)
	if err == nil {
		s.m.sent.Add(float64(messages))
	}
	return err
}

func (s *countedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	s.m.received.Inc() // etcd counts the end of the stream, too
	if err == nil {
		if s.call != nil {
			s.call.NextRequest()
		}
		if s.audited != nil {
			s.audited.first(m)
			s.audited = nil
		}
		if s.waits != nil && requestSize(m) > maxUncounted {
			release, err := s.waits.takeToWait(int64(requestSize(m)))
			if err != nil {
				return err
			}
			context.AfterFunc(s.ctx, release)
		}
	}
	return err
}
