package v3

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// writeHandler is a rawHandler that does not wait for the log. It returns a *pendingWrite, or a
// *wire.Frame if the log is not needed.
type writeHandler func(ctx context.Context, body []byte) (any, error)

func (h writeHandler) unary(ctx context.Context, req any) (any, error) {
	return h(ctx, req.(*raw).b)
}

// waiting returns a handler that waits for the log.
func waiting(h writeHandler) rawHandler {
	return func(ctx context.Context, body []byte) (*wire.Frame, error) {
		resp, err := h(ctx, body)
		if w, ok := resp.(*pendingWrite); ok {
			return w.response()
		}
		f, _ := resp.(*wire.Frame)
		return f, err
	}
}

// pendingWrite is a put, delete or txn on its way through the log. It implements rpc.Later, so that
// it needs no goroutine meanwhile.
type pendingWrite struct {
	machine.Pending
	*service
	ctx      context.Context
	kind     wire.Kind
	began    time.Time    // only of a txn
	reserved *reservation // for the expected response; nil if that is small
	call     unaryCall    // set by the interceptor
}

// write is the end of each writeHandler. expected is the size of the stored values that the write
// will read. It waits for that memory first: afterwards it would wait with the values in memory.
// cost and work are those of a machine.Request.
func (s *service) write(ctx context.Context, kind wire.Kind, body []byte, cost int,
	work, expected int64) (any, error) {
	id, err := s.access.Identify(ctx)
	if err != nil {
		return nil, err
	}
	var reserved *reservation
	if expected > s.smallResponse() {
		if reserved, err = s.responses.reserve(ctx, expected); err != nil {
			return nil, err
		}
	}
	p, err := s.Submit(ctx, machine.Request{Kind: kind, Body: body, Identity: id, Cost: cost,
		Repeat: ctx.Value(repeated{}) != nil, From: sender(ctx, id.User), Work: work})
	if err != nil {
		return nil, reserved.fail(err)
	}
	w := &pendingWrite{Pending: p, service: s, ctx: ctx, kind: kind, reserved: reserved}
	if kind == wire.KindTxn {
		w.began = time.Now()
	}
	return w, nil
}

// Response waits for the result, and ends the call.
func (w *pendingWrite) Response() (any, error) { return w.call.end(w.response()) }

func (w *pendingWrite) response() (*wire.Frame, error) {
	res, err := w.await(w.Pending, nil)
	if w.kind == wire.KindTxn {
		w.cfg.Metrics.writeTxns.observe(time.Since(w.began), rpc.CodeOf(w.ctx, err))
	}
	if err != nil {
		return nil, w.reserved.fail(w.withoutForeignCount(w.ctx, err))
	}
	noteDeletion(w.ctx, &res)
	var f footprint
	f.addRecord(res.Prev)
	f.addRange(res.PrevKVs)
	f.addTxn(res.Txn)
	size, err := w.sizeOf(w.ctx, f)
	if res.Omitted || err != nil {
		return nil, w.reserved.fail(errOmitted)
	}
	// The records of the response may be in the database no longer.
	size = max(size, res.Loaded, f.referenced)
	reserved := w.reserved
	if size <= w.smallResponse() || !reserved.covers(w.ctx, size/2) { // the estimate was wrong
		_ = reserved.fail(nil)
		if reserved, err = w.reserve(w.ctx, size); err != nil {
			return nil, err
		}
	}
	return withReservation(w.frame(&res), reserved), nil
}

var errOmitted = status.Error(codes.ResourceExhausted, "cairn: this request was executed, but "+
	"the values of its answer do not fit into the memory of this member: read them in pages")

func (w *pendingWrite) frame(res *machine.Result) *wire.Frame {
	h := w.header(res.Rev, res.Term)
	switch w.kind {
	case wire.KindDeleteRange:
		return deleteFrame(&h, res.Deleted, res.PrevKVs.Records())
	case wire.KindTxn:
		return txnFrame(&h, res.Txn)
	}
	return putFrame(h, res.Prev)
}
