package v3

import (
	"context"
	"math"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// jsonFactor is the memory that a response needs while the gateway translates it, as a multiple
	// of its size: the message as it came, the decoded message, and the text in a growing buffer.
	jsonFactor = 5

	// mediumResponse is enough for one value of the usual largest size. Such a response does not
	// wait for the slow reader of a large one.
	mediumResponse = 2 << 20
)

// errSlowClient has the code of a lost connection, after which clients resume their watches.
var errSlowClient = status.Error(codes.Unavailable,
	"cairn: the client read this answer too slowly, and other calls wait for its memory")

// responseBudget reserves the memory of large responses until they are sent.
type responseBudget struct {
	*memory.Pool

	mu      sync.Mutex
	waiters map[*waiter]struct{}
}

// waiter is a call that waits for a reservation.
type waiter struct {
	conn access.Connection // nil for the gateway
	fail context.CancelCauseFunc
	// warned is set if conn has lost a stream meanwhile. If this call is slow as well, all warned
	// calls of conn fail. Otherwise each of them would hold up all others for memory.Grace.
	warned bool
}

func newResponseBudget(pool *memory.Pool) *responseBudget {
	return &responseBudget{Pool: pool, waiters: map[*waiter]struct{}{}}
}

// reservation is one response's part of the pool. It shrinks as the response is sent.
type reservation struct {
	*memory.Grant
	budget      *responseBudget
	owner       rpc.Owner // nil if the pool must not abort the call
	waiter      waiter
	gateway     bool // the reservation does not shrink: the whole response becomes JSON
	unsentBytes int64
}

// cost returns the part of the pool that a response of n bytes needs, at most the whole pool.
func (b *responseBudget) cost(ctx context.Context, n int64) int64 {
	if _, gateway := access.Source(ctx); gateway {
		n *= jsonFactor
	}
	return min(n, b.Size)
}

func (b *responseBudget) newReservation(ctx context.Context) *reservation {
	_, gateway := access.Source(ctx)
	return &reservation{Grant: b.NewGrant(access.HostOf(ctx), nil), budget: b, gateway: gateway,
		waiter: waiter{conn: access.ConnectionOf(ctx)}}
}

// giveToCall is the last step of a new reservation.
func (r *reservation) giveToCall(ctx context.Context) *reservation {
	if owner := rpc.OwnerOf(ctx); owner != nil {
		owner.Own(r.Grant)
		if !r.gateway { // the gateway has a deadline for a single response
			r.owner = owner
		}
	}
	return r
}

// tryReserve reserves memory for a response of n bytes. It returns nil if the call would have to
// wait.
func (b *responseBudget) tryReserve(ctx context.Context, n int64) *reservation {
	r := b.newReservation(ctx)
	if !r.Ask(b.cost(ctx, n), memory.Ordinary, nil) {
		return nil
	}
	return r.giveToCall(ctx)
}

// reserve waits until there is memory for a response of n bytes.
func (b *responseBudget) reserve(ctx context.Context, n int64) (*reservation, error) {
	if n <= mediumResponse {
		return b.await(ctx, n, memory.Short)
	}
	return b.await(ctx, n, memory.Ordinary)
}

// reserveForStream is reserve for one response of a stream that has no deadline, such as a watch.
func (b *responseBudget) reserveForStream(ctx context.Context, n int64) (*reservation, error) {
	r, err := b.await(ctx, n, memory.Ordinary)
	if err == nil {
		r.owner = rpc.OwnerOf(ctx)
	}
	return r, err
}

func (b *responseBudget) await(ctx context.Context, n int64, class memory.Class) (*reservation,
	error) {
	r := b.newReservation(ctx)
	ctx, r.waiter.fail = context.WithCancelCause(ctx)
	defer r.waiter.fail(nil)
	b.mu.Lock()
	b.waiters[&r.waiter] = struct{}{}
	b.mu.Unlock()
	err := r.Acquire(ctx, b.cost(ctx, n), class)
	b.mu.Lock()
	delete(b.waiters, &r.waiter)
	b.mu.Unlock()
	switch {
	case context.Cause(ctx) == errSlowClient:
		b.CountAbort()
		return nil, r.fail(errSlowClient)
	case err != nil:
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	return r.giveToCall(ctx), nil
}

// abort ends the call of a client that reads too slowly.
func (r *reservation) abort() bool {
	r.budget.mu.Lock()
	for w := range r.budget.waiters { // in any order
		if w.conn == nil || w.conn != r.waiter.conn {
			continue
		}
		if w.warned && r.waiter.warned {
			w.fail(errSlowClient)
		}
		w.warned = true
	}
	r.budget.mu.Unlock()
	r.owner.Abort(errSlowClient)
	return true
}

// beginSending is called when the client can begin to read a response that holds n bytes.
func (r *reservation) beginSending(n int) {
	r.unsentBytes = max(int64(n), r.Held())
	if r.owner != nil {
		r.OnStall(r.abort)
	}
	if r.gateway { // it does not tell how far it has written
		r.Progress(n)
	}
}

// Sent implements wire.Holder.
func (r *reservation) Sent(n int, last bool) {
	if last {
		r.Release()
	} else if !r.gateway {
		r.unsentBytes -= int64(n)
		r.Progress(n)
		r.ShrinkTo(r.unsentBytes)
	}
}

// covers reports whether there is a reservation, and it is enough for a response of n bytes.
func (r *reservation) covers(ctx context.Context, n int64) bool {
	return r != nil && r.Held() >= r.budget.cost(ctx, n)
}

// fail releases the reservation of a response that turns out to be an error, and returns the error.
func (r *reservation) fail(err error) error {
	if r != nil {
		r.Release()
	}
	return err
}

// reserve waits until there is memory for a response of n bytes. Small responses need no
// reservation.
func (s *service) reserve(ctx context.Context, n int64) (*reservation, error) {
	if n <= s.smallResponse() {
		return nil, nil
	}
	return s.responses.reserve(ctx, n)
}

// withReservation returns the frame, which releases the reservation as it is sent.
func withReservation(f *wire.Frame, r *reservation) *wire.Frame {
	if r != nil {
		f.Holder = r
		r.beginSending(f.Size)
	}
	return f
}

// gatewayStream is a stream to the gateway. Each of its large responses has a reservation.
type gatewayStream struct {
	grpc.ServerStream
	service *service
}

func (s gatewayStream) SendMsg(m any) error {
	size := 0
	f, isFrame := m.(*wire.Frame)
	if !isFrame {
		size = proto.Size(m.(proto.Message))
	} else if f.Holder == nil {
		size = f.Size
	}
	if int64(size) <= s.service.cfg.Memory.Page() {
		return s.ServerStream.SendMsg(m)
	}
	r, err := s.service.responses.reserveForStream(s.Context(), int64(size))
	if err == nil && !isFrame {
		f, err = encoded(m.(proto.Message), nil)
	}
	if err != nil {
		return r.fail(err)
	}
	return s.ServerStream.SendMsg(withReservation(f, r))
}

// maxStaleReads is how often a read begins again because a compaction has overtaken it.
const maxStaleReads = 3

// readView calls read with the newest view, and reserves the memory for its response. read must
// take keys from kv, and return the size of the response. If the call has to wait for memory, drop
// frees the result, and read is called again afterwards. Each call of read takes a turn.
func (s *service) readView(ctx context.Context, cost int64,
	read func(v *machine.View, kv mvcc.View) (int64, error), drop func(),
) (v *machine.View, reserved *reservation, err error) {
	disk := &mvcc.Allowance{Bytes: s.smallResponse()}
	enough := disk.Bytes // a larger response needs another reservation
	for stale := 0; ; {
		var n int64
		if err := s.inTurn(ctx, cost, func() {
			v, disk.Needed = s.View(), 0
			n, err = read(v, v.KV.Within(disk))
		}); err != nil {
			return nil, nil, reserved.fail(err)
		}
		switch {
		case err == mvcc.ErrAllowance:
			// The values are in memory twice: as they are read, and in the response.
			disk.Bytes = 2 * disk.Needed
			n, enough = disk.Bytes, disk.Bytes
			_ = reserved.fail(err)
		case err == wire.ErrCompacted && stale < maxStaleReads &&
			s.View().KV.CompactRev() > v.KV.CompactRev():
			stale++ // the compaction may have removed an evicted value of v
			continue
		case err != nil:
			return nil, nil, reserved.fail(err)
		case n <= enough || reserved != nil && enough >= s.responses.Size:
			return v, reserved, nil
		default:
			_ = reserved.fail(nil)
			enough = math.MaxInt64 // do not wait again if the response grows meanwhile
			if reserved = s.responses.tryReserve(ctx, n); reserved != nil {
				return v, reserved, nil
			}
		}
		drop()
		if reserved, err = s.responses.reserve(ctx, n); err != nil {
			return nil, nil, err
		}
	}
}
