package v3

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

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

	// While other calls wait, a client must read minRate bytes per second, on average over at least
	// graceToRead. A client that is slower loses its stream. With grpc-go's server it loses its
	// connection: there is no other way to take back a response that is queued.
	graceToRead        = 10 * time.Second
	minRate            = 256 << 10
	slowClientInterval = time.Second

	// mediumResponse is enough for one value of the usual largest size.
	mediumResponse = 2 << 20
	// The spare memory is one part in sparePart of the budget, and comes on top of it.
	sparePart = 4
)

// errSlowClient has the code of a lost connection, after which clients resume their watches.
var errSlowClient = status.Error(codes.Unavailable,
	"cairn: the client read this answer too slowly, and other calls wait for its memory")

// responseBudget limits the memory of large responses that gRPC has queued but not yet sent. A call
// that finds the budget exhausted waits in FIFO order until its context ends.
type responseBudget struct {
	sem  *semaphore.Weighted
	size int64
	// spare is for medium responses while sem is in use, so that they do not wait for the slow
	// reader of a large one.
	spare *semaphore.Weighted

	mu           sync.Mutex
	reservations map[*reservation]struct{}
	waiters      map[*waiter]struct{} // one for each call of reserve
	// gatewayCalls has the reservations of each call of the gateway, by the call's name.
	gatewayCalls map[string]*gatewayCall
}

// waiter is a call that waits for a reservation.
type waiter struct {
	conn connection // nil for the gateway
	fail context.CancelCauseFunc
	// warned is set if conn has lost a stream meanwhile. If this call is slow as well, all warned
	// calls of conn fail. Otherwise each of them would hold up all others for graceToRead.
	warned bool
}

func newResponseBudget(size int64) *responseBudget {
	if size <= 0 {
		size = memory.Limit(0).Responses()
	}
	return &responseBudget{
		sem:          semaphore.NewWeighted(size),
		size:         size,
		spare:        semaphore.NewWeighted(size / sparePart),
		reservations: map[*reservation]struct{}{},
		waiters:      map[*waiter]struct{}{},
		gatewayCalls: map[string]*gatewayCall{},
	}
}

// reservation is one response's share of the budget. It shrinks as gRPC frees the buffers of the
// response. Through the JSON gateway it is released as a whole when the HTTP request ends.
type reservation struct {
	budget *responseBudget
	pool   *semaphore.Weighted // sem or spare of the budget
	left   int64
	beyond int64      // bytes of the response beyond left, which are sent before anything is free
	sent   int64      // bytes sent since the last check for slow clients
	since  time.Time  // time of that check, or of the reservation
	whole  bool       // released as a whole
	conn   connection // nil for the gateway
	abort  func()     // ends the stream or the connection; nil if that is impossible, or done
	// While building is set, the client has nothing to read yet, so it cannot be slow.
	building bool
	// stopWatching unregisters the callback for the end of the connection; nil if there is none.
	stopWatching func()
}

// cost returns the part of the budget that a response of n bytes needs, at most the whole budget.
func (b *responseBudget) cost(ctx context.Context, n int64) int64 {
	if _, gateway := access.Source(ctx); gateway {
		n *= jsonFactor
	}
	return min(n, b.size)
}

// tryReserve reserves memory for a response of n bytes. It returns nil if the call would have to
// wait.
func (b *responseBudget) tryReserve(ctx context.Context, n int64) *reservation {
	n = b.cost(ctx, n)
	if !b.sem.TryAcquire(n) {
		return nil
	}
	return b.newReservation(ctx, b.sem, n, false)
}

// reserve waits until there is memory for a response of n bytes.
func (b *responseBudget) reserve(ctx context.Context, n int64) (*reservation, error) {
	if r := b.tryReserve(ctx, n); r != nil {
		return r, nil
	}
	return b.await(ctx, n, n <= mediumResponse)
}

// acquire takes n bytes, and returns their pool. A medium response takes the pool that is free
// first.
func (b *responseBudget) acquire(ctx context.Context, n int64, medium bool) (*semaphore.Weighted,
	error) {
	if !medium || n > b.size/sparePart {
		return b.sem, b.sem.Acquire(ctx, n)
	}
	ctx, cancel := context.WithCancel(ctx)
	spare := make(chan error, 1)
	go func() {
		spare <- b.spare.Acquire(ctx, n)
		cancel()
	}()
	err := b.sem.Acquire(ctx, n)
	cancel()
	if <-spare != nil {
		return b.sem, err
	}
	if err == nil {
		b.sem.Release(n)
	}
	return b.spare, nil
}

// await waits for a reservation, and ends slow responses meanwhile.
func (b *responseBudget) await(ctx context.Context, n int64, medium bool) (*reservation, error) {
	n = b.cost(ctx, n)
	waiting, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	w := &waiter{conn: connectionOf(ctx), fail: fail}
	b.mu.Lock()
	b.waiters[w] = struct{}{}
	b.mu.Unlock()
	reserved := make(chan struct{})
	go b.watchSlowClients(reserved)
	pool, err := b.acquire(waiting, n, medium)
	close(reserved)
	b.mu.Lock()
	delete(b.waiters, w)
	b.mu.Unlock()
	if err != nil && context.Cause(waiting) == errSlowClient {
		return nil, errSlowClient
	}
	if err != nil {
		return nil, status.FromContextError(err).Err()
	}
	return b.newReservation(ctx, pool, n, w.warned), nil
}

// reserveToBuild is reserve for a response that may take long to build.
func (b *responseBudget) reserveToBuild(ctx context.Context, n int64) (*reservation, error) {
	r, err := b.reserve(ctx, n)
	if err == nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		r.building = true
	}
	return r, err
}

// reserveForWatch reserves memory for one response of a watch stream. end ends the stream.
func (b *responseBudget) reserveForWatch(ctx context.Context, n int64, end func()) (
	wire.Holder, error) {
	r, err := b.await(asStep(ctx), n, false) // a watch has no deadline
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	r.building = true
	// A watch through the gateway has no connection of its own. The gateway has the memory until
	// its write ends.
	if c := b.gatewayCalls[access.GatewayCall(ctx)]; c != nil {
		r.abort = func() { end(); c.abort() }
	} else if r.abort == nil {
		r.abort = func() { end(); r.release() }
	}
	return r, nil
}

// watchSlowClients ends slow responses until the waiting call has its reservation.
func (b *responseBudget) watchSlowClients(reserved <-chan struct{}) {
	t := time.NewTicker(slowClientInterval)
	defer t.Stop()
	for {
		select {
		case <-reserved:
			return
		case now := <-t.C:
			b.endSlowClients(now)
		}
	}
}

func (b *responseBudget) newReservation(ctx context.Context, pool *semaphore.Weighted, n int64,
	warned bool) *reservation {
	call := access.GatewayCall(ctx)
	r := &reservation{budget: b, pool: pool, left: n, since: time.Now(), conn: connectionOf(ctx)}
	b.mu.Lock()
	b.reservations[r] = struct{}{}
	// If the gateway's call has ended already, gRPC drops the response and frees its buffers.
	if c := b.gatewayCalls[call]; c != nil && ctx.Value(step{}) == nil {
		c.keep(r, 1)
	}
	b.mu.Unlock()
	if r.conn == nil {
		return r
	}
	abort := r.conn.Abort
	if c := rpc.CallOf(ctx); c != nil {
		abort = func() {
			if warned {
				b.failWarned(r.conn)
			}
			c.Abort(errSlowClient)
		}
	}
	// When a connection ends, grpc-go does not free the buffers that it has not sent.
	stop := r.conn.OnEnd(r.release)
	b.mu.Lock()
	defer b.mu.Unlock()
	r.abort, r.stopWatching = abort, stop
	return r
}

// failWarned ends the wait of the warned calls of a connection.
func (b *responseBudget) failWarned(conn connection) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for w := range b.waiters { // in any order
		if w.conn == conn && w.warned {
			w.fail(errSlowClient)
		}
	}
}

// connectionOf returns the connection of a call, or nil if it has none of its own.
func connectionOf(ctx context.Context) (c connection) {
	if p, ok := peer.FromContext(ctx); ok {
		c, _ = p.Addr.(connection)
	}
	return c
}

// connection is implemented by the address of a client: gRPC shows handlers nothing else of the
// connection.
type connection interface {
	// Abort ends the connection.
	Abort()
	// OnEnd registers a function that is called when the connection has ended.
	OnEnd(func()) (forget func())
	// Busy adds to the number of calls on the connection that have no limit in time.
	Busy(more int)
}

// endSlowClients ends the responses of clients that read less than minRate.
func (b *responseBudget) endSlowClients(now time.Time) {
	var aborts []func()
	slow := map[connection]bool{}
	b.mu.Lock()
	for r := range b.reservations {
		waited := now.Sub(r.since)
		if r.abort == nil || r.building || waited < graceToRead {
			continue
		}
		if r.sent < minRate*int64(waited/time.Second) {
			aborts = append(aborts, r.abort)
			r.abort, slow[r.conn] = nil, true
		}
		r.since, r.sent = now, 0
	}
	if len(slow) > 0 {
		for w := range b.waiters {
			w.warned = w.warned || slow[w.conn]
		}
	}
	b.mu.Unlock()
	for _, f := range aborts {
		f()
	}
}

// Sent implements wire.Holder. gRPC has sent or dropped a buffer of n bytes, and last reports
// whether it was the last buffer of the response.
func (r *reservation) Sent(n int, last bool) {
	b := r.budget
	b.mu.Lock()
	r.sent += int64(n)
	free := min(max(int64(n)-r.beyond, 0), r.left)
	r.beyond = max(r.beyond-int64(n), 0)
	if last {
		free = r.left
	}
	if r.whole {
		free = 0
	}
	r.left -= free
	var stop func()
	if last && !r.whole {
		delete(b.reservations, r)
		stop = r.stopWatching
	}
	b.mu.Unlock()
	if stop != nil {
		stop()
	}
	if free > 0 {
		r.pool.Release(free)
	}
}

// release returns the rest of the reservation to the budget.
func (r *reservation) release() {
	b := r.budget
	b.mu.Lock()
	free := r.left
	r.left = 0
	delete(b.reservations, r)
	stop := r.stopWatching
	b.mu.Unlock()
	if stop != nil {
		stop()
	}
	if free > 0 {
		r.pool.Release(free)
	}
}

// covers reports whether there is a reservation, and it is enough for a response of n bytes.
func (r *reservation) covers(ctx context.Context, n int64) bool {
	if r == nil {
		return false
	}
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	return r.left >= r.budget.cost(ctx, n)
}

// fail releases the reservation of a response that turns out to be an error, and returns the error.
func (r *reservation) fail(err error) error {
	if r != nil {
		r.release()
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
		f = reporting(f)
		f.Holder = r
		r.beginSending(f.Size)
	}
	return f
}

// reporting returns an equal frame that reports to its holder up to its last byte. gRPC tells only
// when it has sent a chunk, and long records are in no chunks.
func reporting(f *wire.Frame) *wire.Frame {
	if f.Size < wire.ByReference { // a chunk would take more memory than the frame
		return f
	}
	n := len(f.Chunks)
	for n > 0 && f.Chunks[n-1] == nil {
		n--
	}
	rest := (&wire.Frame{Bufs: f.Bufs[n:]}).WithChunks()
	return &wire.Frame{Bufs: append(f.Bufs[:n:n], rest.Bufs...), Size: f.Size,
		Chunks: append(f.Chunks[:n:n], rest.Chunks...)}
}

// beginSending is called when the client can begin to read a response that holds n bytes.
func (r *reservation) beginSending(n int) {
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	r.beyond = max(int64(n)-r.left, 0)
	r.building, r.since = false, time.Now()
}

// maxStaleReads is how often a read begins again because a compaction has overtaken it.
const maxStaleReads = 3

// readView calls read with the newest view, and reserves the memory for its response. read must
// take keys from kv, and return the size of the response. If the call has to wait for memory, drop
// frees the result, and read is called again afterwards.
func (s *service) readView(ctx context.Context,
	read func(v *machine.View, kv mvcc.View) (int64, error), drop func(),
) (v *machine.View, reserved *reservation, err error) {
	disk := &mvcc.Allowance{Bytes: s.smallResponse()}
	enough := disk.Bytes // a larger response needs another reservation
	for stale := 0; ; {
		v, disk.Needed = s.View(), 0
		n, err := read(v, v.KV.Within(disk))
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
		case n <= enough || reserved != nil && enough >= s.responses.size:
			return v, reserved, nil
		default:
			_ = reserved.fail(nil)
			enough = math.MaxInt64 // do not wait again if the response grows meanwhile
			if reserved = s.responses.tryReserve(ctx, n); reserved != nil {
				return v, reserved, nil
			}
		}
		drop()
		if reserved, err = s.responses.reserveToBuild(ctx, n); err != nil {
			return nil, nil, err
		}
	}
}
