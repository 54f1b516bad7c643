package client

import (
	"context"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"

	"github.com/cairn-kv/cairn/internal/wire/methods"
	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

// The client repeats failed calls by these rules:
//
//   - Calls wait for a connection, and gRPC itself repeats a call that has not left this process.
//     That holds for writes too.
//   - A read that fails with code Unavailable is repeated. A Txn without writes counts as a read.
//   - A write is repeated if the server has rejected it before proposing it, because there is no
//     leader or the leadership moves.
//   - If the outcome of a write is unknown, the client repeats it under its request ID, and a cairn
//     carries it out once (see writes). If no repeat succeeds, the caller gets an error that
//     leaves the outcome open (see callError).
//   - If the server rejects the auth token, the client gets a new one and repeats the call.
//   - If a learner or a starting member rejects a call, it is repeated at another endpoint.
//
// After each round over all endpoints, the client waits, twice as long each time. The number of
// attempts is limited.

// mayRepeat says whether a call that may already have been executed may be
// executed again.
func mayRepeat(method string, req any) bool {
	if methods.Of(method).Effect.MayRepeat() {
		return true
	}
	txn, ok := req.(*pb.TxnRequest)
	return ok && readOnly(txn)
}

func readOnly(txn *pb.TxnRequest) bool {
	for _, ops := range [][]*pb.RequestOp{txn.Success, txn.Failure} {
		for _, op := range ops {
			if op.GetRequestRange() != nil {
				continue
			}
			if nested := op.GetRequestTxn(); nested == nil || !readOnly(nested) {
				return false
			}
		}
	}
	return true
}

// verdict is what to do after a failed attempt.
type verdict int

const (
	giveUp verdict = iota
	tryAgain
	tryWithNewToken
)

// judge decides on one failed attempt of a call. endpoints is their number.
func (c *Client) judge(
	ctx context.Context, method string, req any, err error, endpoints int,
) verdict {
	if ctx.Err() != nil || c.ctx.Err() != nil {
		return giveUp
	}
	if c.tokens.refused(err) && method != pb.Auth_Authenticate_FullMethodName {
		return tryWithNewToken
	}
	if isMessage(err, rpctypes.ErrGRPCAuthOldRevision) {
		return tryAgain // the certificate names the user: there is no token to refresh
	}
	wrongMember := isMessage(err, rpctypes.ErrGRPCNotSupportedForLearner) || refusal.IsStarting(err)
	if wrongMember && endpoints > 1 {
		return tryAgain
	}
	repeat := mayRepeat(method, req)
	if isMessage(err, rpctypes.ErrGRPCNoLeader) && requiresLeader(ctx) && !repeat {
		return giveUp // the caller does not want to wait for an election
	}
	if isMessage(err, rpctypes.ErrGRPCNoLeader) || isMessage(err, errDropped) ||
		refusal.Is(err) {
		return tryAgain // rejected before it was proposed
	}
	switch status.Code(err) {
	case codes.Unavailable:
		if repeat {
			return tryAgain
		}
	case codes.Canceled, codes.DeadlineExceeded:
		// The caller's context still runs, so a connection has failed.
		if repeat {
			return tryAgain
		}
	}
	return giveUp
}

// errDropped is the error with which etcd rejects a write while its leadership moves.
var errDropped = status.Error(codes.Unknown, "raft proposal dropped")

// errCut stands for an answer that the member has ended in the middle. It has the code of a lost
// connection.
var errCut = status.Error(codes.Unavailable,
	"cairn: the member has not sent the whole answer: this client may have read too slowly")

// refusedFor is the request timeout of a member. For so long, the refusals of sick members count as
// no attempts: the call would have waited for that time if the member had kept it. A program
// that has chosen its own number of attempts keeps it.
const refusedFor = 7 * time.Second

// maxCuts bounds the attempts that end with errCut. Each one holds up other clients.
const maxCuts = 3

func isCut(err error) bool {
	s := status.Convert(err)
	return s.Code() == codes.Internal && s.Message() == io.ErrUnexpectedEOF.Error()
}

// unaryRetry is the interceptor of every unary call.
func (c *Client) unaryRetry(
	ctx context.Context, full string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	if ctx.Value(onlyTo{}) != nil {
		ctx, _ = c.outgoing(ctx)
		return invoke(ctx, full, req, reply, cc, opts...)
	}
	endpoints := c.endpointCount()
	quorum := endpoints/2 + 1
	now := full            // the method of the next attempt
	var err, unknown error // unknown is that of an attempt that may have taken effect
	cuts := 0
	patient := c.servers.await(ctx)
	defer func() { c.servers.ended(patient, err) }()
	var refusedSince time.Time
	for attempt, limit := 0, int(c.cfg.MaxUnaryRetries); attempt < limit; attempt++ {
		step := attempt
		if attempt > quorum && refusal.Is(err) {
			// The pause does not grow: a sick member serves a call that keeps coming back.
			step = quorum + attempt%quorum
		}
		if c.backoff(ctx, step, quorum) != nil {
			break // the last error says more than the end of the context
		}
		callCtx, round := c.outgoing(ctx)
		err = invoke(callCtx, now, req, reply, cc, opts...)
		if err == nil {
			return nil
		}
		if isCut(err) {
			if err, cuts = errCut, cuts+1; cuts == maxCuts {
				break
			}
		}
		if refusal.Is(err) && (!c.ownAttempts || ctx.Value(refusal.Patient{}) != nil) {
			if refusedSince.IsZero() {
				refusedSince = time.Now()
			}
			if time.Since(refusedSince) < refusedFor {
				limit++
			}
		}
		c.noteTransport(err)
		c.logger().Debug("call failed", "method", now, "attempt", attempt, "error", err)
		switch c.judge(ctx, full, req, err, endpoints) {
		case giveUp:
			if ctx.Err() != nil || c.ctx.Err() != nil {
				return callError(err, unknown)
			}
			if now = c.writes.again(full, req, err, unknown == nil); now == "" {
				return callError(err, unknown)
			}
			unknown = nil
			if outcomeUnknown(err) {
				unknown = err
			}
		case tryWithNewToken:
			if fetchErr := c.tokens.refresh(ctx, round); fetchErr != nil {
				return callError(fetchErr, unknown)
			}
		}
	}
	return callError(err, unknown)
}

// RetryKVClient and the functions below return the messages of the API with these rules, for
// programs that do not use the interfaces of Client.
func RetryKVClient(c *Client) pb.KVClient           { return pb.NewKVClient(c.conn) }
func RetryLeaseClient(c *Client) pb.LeaseClient     { return pb.NewLeaseClient(c.conn) }
func RetryClusterClient(c *Client) pb.ClusterClient { return pb.NewClusterClient(c.conn) }
func RetryAuthClient(c *Client) pb.AuthClient       { return pb.NewAuthClient(c.conn) }

// RetryMaintenanceClient sends its requests over conn, which Dial or ActiveConnection has returned.
func RetryMaintenanceClient(_ *Client, conn *grpc.ClientConn) pb.MaintenanceClient {
	return pb.NewMaintenanceClient(conn)
}

// backoff waits before an attempt that starts a new round over the endpoints.
func (c *Client) backoff(ctx context.Context, attempt, quorum int) error {
	if attempt == 0 || attempt%quorum != 0 {
		return nil
	}
	first := c.cfg.BackoffWaitBetween
	pause := clock.Backoff(first, max(maxBackoff, first), attempt/quorum-1)
	return clock.Sleep(ctx, jitter(pause, c.cfg.BackoffJitterFraction))
}

// streamOpen is the interceptor of every stream: it adds the metadata. A response in parts is
// repeated as a unary call. Other streams are repeated by their owners (watch, keep-alive,
// snapshot), who know how.
func (c *Client) streamOpen(
	ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, full string,
	open grpc.Streamer, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	hasParts := methods.Of(full).Shape == methods.Parts
	if hasParts {
		ctx = metadata.AppendToOutgoingContext(ctx, refusal.RepeatsPartsKey, "true")
	}
	callCtx, _ := c.outgoing(ctx)
	patient := c.servers.await(ctx)
	s, err := open(callCtx, desc, cc, full, opts...)
	c.servers.ended(patient, err)
	if err != nil {
		c.noteTransport(err)
		return nil, err
	}
	if !hasParts {
		return s, nil
	}
	return &partsStream{
		ClientStream: s,
		retry: func(request, reply any, attempt grpc.UnaryInvoker) error {
			return c.unaryRetry(ctx, full, request, reply, cc, attempt, opts...)
		},
		open: func(ctx context.Context) (grpc.ClientStream, error) {
			return open(ctx, desc, cc, full, opts...)
		},
	}, nil
}

// noteTransport remembers why connecting fails, from gRPC's message about a
// call that ended while waiting for a connection.
func (c *Client) noteTransport(err error) {
	const mark = "latest balancer error: "
	if _, cause, ok := strings.Cut(status.Convert(err).Message(), mark); ok {
		c.transportErr.Store(&cause)
	}
}

// TransportError is the last reason why a call ended while it waited for a
// connection, such as a refused connection; "" when there was none. Calls
// themselves return the bare context error, which programs compare with ==.
func (c *Client) TransportError() string {
	if p := c.transportErr.Load(); p != nil {
		return *p
	}
	return ""
}

// jitter spreads d evenly by the given share to both sides.
func jitter(d time.Duration, share float64) time.Duration {
	return time.Duration(float64(d) * (1 + share*(2*rand.Float64()-1)))
}
