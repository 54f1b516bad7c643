package v3

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// rangeStream sends a range in chunks, which are read one after the other at one revision
// (v3-grpc.md section 8).
func (s *kvServer) rangeStream(st grpc.ServerStream) error {
	req := new(raw)
	if err := st.RecvMsg(req); err != nil {
		return err
	}
	q, ok := wire.ParseRangeRequest(req.b)
	if !ok {
		return wire.Malformed()
	}
	if !q.Serializable {
		if err := s.checkServing(st.Context()); err != nil {
			return err
		}
	}
	if err := checkRange(&q); err != nil {
		return err
	}
	if q.Filtered() {
		return wire.ErrStreamFilter
	}
	if err := s.admitRange(st.Context(), &q); err != nil {
		return err
	}
	id, err := s.access.Identify(st.Context())
	if err != nil {
		return err
	}
	v := s.View()
	if err := s.mayRead(v, id, &q); err != nil {
		return err
	}
	h := s.header(v.KV.Rev(), v.Term)
	kv, err := s.pinnedViews.viewFor(v.KV, &q)
	if err != nil {
		return err
	}
	if q.CountOnly {
		s.cfg.Metrics.CountReads(machine.OpCounts{Ranges: 1})
		res, err := s.rangeInTurn(st.Context(), kv, &q)
		if err != nil {
			return err
		}
		return st.SendMsg(wrapRange(rangeFrame(h, &res)))
	}
	return s.chunks(st, kv, &q, h)
}

func (s *service) rangeInTurn(ctx context.Context, kv mvcc.View, q *wire.RangeRequest) (
	res mvcc.Result, err error) {
	refused := s.inTurn(ctx, fair.RangeCost(kv, q), func() { res, err = kv.Range(q) })
	return res, cmp.Or(refused, err)
}

const (
	firstChunk  = 10
	graceToRead = memory.Grace
)

// chunks reads all chunks from one view, so that writes in the meantime do not matter.
func (s *kvServer) chunks(st grpc.ServerStream, kv mvcc.View, q *wire.RangeRequest,
	h wire.Header) (err error) {
	free, err := s.reserveList(st.Context(), kv, q)
	if err != nil {
		return err
	}
	var abort func()
	if free != nil {
		defer free()
		abort = func() { free(); s.cfg.Pools.Lists.CountAbort() }
	}
	pages, err := s.pager(st.Context(), kv, q)
	if err != nil {
		return err
	}
	held := holdPages(kv, pages, s.pinnedViews.newest, abort)
	defer held.release()
	// A chunk costs what a Range of its records would. The last chunk tells the size of these.
	perRecord := fair.RangeCost(kv, &wire.RangeRequest{Key: q.Key, End: q.End, Limit: 1,
		KeysOnly: q.KeysOnly})
	left := int64(math.MaxInt64)
	if q.Limit > 0 {
		left = q.Limit
	}
	var reading time.Duration
	defer func() { s.cfg.Metrics.readRanges.observe(reading, rpc.CodeOf(st.Context(), err)) }()
	for limit, last := firstChunk, false; ; {
		var f *wire.Frame
		var res mvcc.Result
		refused := s.inTurn(st.Context(), perRecord*min(int64(limit), left), func() {
			began := time.Now()
			defer func() { reading += time.Since(began) }()
			if res, last, err = held.next(limit); last {
				f = rangeFrame(h, &res)
			} else {
				res.Count, res.More = 0, false
				f = rangeFrame(wire.Header{}, &res)
			}
		})
		if err := cmp.Or(refused, err); err != nil {
			return err
		}
		s.cfg.Metrics.CountReads(machine.OpCounts{Ranges: 1})
		size, records := f.Size, len(res.KVs)
		left -= int64(records)
		perRecord = turns.Visit + int64(size/max(records, 1))
		if err := s.sendChunk(st, f, held); err != nil || last {
			return err
		}
		switch half := min(s.cfg.MaxRequestBytes, int(s.cfg.Memory.Page())) / 2; {
		case size < half:
			limit = min(2*limit, 1<<24)
		case size > 2*half:
			limit = max(1, limit/2)
		}
	}
}

// sendChunk sends a chunk. It waits for memory only if long records make the chunk large.
func (s *service) sendChunk(st grpc.ServerStream, f *wire.Frame, held *heldPages) (err error) {
	var reserved *reservation
	if n := int64(f.Size); n > 2*s.cfg.Memory.Page() {
		if reserved, err = s.responses.reserve(st.Context(), n); err != nil {
			return err
		}
	}
	defer held.awaitClient()()
	if err := st.SendMsg(wrapRange(withReservation(f, reserved))); err != nil {
		return reserved.fail(err)
	}
	return nil
}

func isSorted(q *wire.RangeRequest) bool {
	return q.Target != wire.SortByKey || q.Order == wire.SortDescend
}

// reserveList waits for the memory of the list that pagesOfAll keeps. free may be called several
// times. It is nil for a stream without a long list.
func (s *service) reserveList(ctx context.Context, kv mvcc.View, q *wire.RangeRequest) (
	free func(), err error) {
	if !isSorted(q) && (q.Revision <= 0 || q.Revision >= kv.Rev()) {
		return nil, nil
	}
	n := int64(kv.Count(wire.ParseRange(q.Key, q.End)))
	if q.Limit > 0 {
		n = min(n, q.Limit)
	}
	if n = min(n*decodedRecord, s.cfg.Pools.Lists.Size); n <= 2*s.cfg.Memory.Page() {
		return nil, nil
	}
	g := s.cfg.Pools.Lists.NewGrant("", nil)
	if err := g.Acquire(ctx, n, memory.Ordinary); err != nil {
		return nil, status.FromContextError(err).Err()
	}
	return g.Release, nil
}

// pager returns a function that reads the next n records of the range. The last page has the
// fields count and more.
func (s *kvServer) pager(
	ctx context.Context,
	kv mvcc.View,
	q *wire.RangeRequest,
) (pageFunc, error) {
	if old := q.Revision > 0 && q.Revision < kv.Rev(); old || isSorted(q) {
		return s.pagesOfAll(ctx, kv, q)
	}
	page, left, count := *q, q.Limit, int64(-1)
	return func(n int) (mvcc.Result, bool, error) {
		page.Limit = int64(n)
		if q.Limit > 0 {
			page.Limit = min(page.Limit, left)
		}
		res, err := pageOf(kv, &page, s.cfg.Memory.Page())
		if err != nil {
			return res, false, err
		}
		if count < 0 {
			count = res.Count
		}
		left -= int64(len(res.KVs))
		if !res.More || (q.Limit > 0 && left == 0) {
			res.Count = count
			return res, true, nil
		}
		page.Key = append([]byte(res.KVs[len(res.KVs)-1].Key()), 0)
		return res, false, nil
	}, nil
}

// pageOf reads a page. It lowers the limit until the page needs at most pageBytes from the disk.
func pageOf(kv mvcc.View, q *wire.RangeRequest, pageBytes int64) (mvcc.Result, error) {
	for ; q.Limit > 1; q.Limit /= 2 {
		if res, err := kv.Within(&mvcc.Allowance{Bytes: pageBytes}).Range(q); !mvcc.Exceeds(err) {
			return res, err
		}
	}
	return kv.Range(q)
}

// pagesOfAll is pager for an old revision, where each page would look up every key, and for another
// order than that of the keys, where each page would sort all of them. It reads the range once. If
// many values are only on the disk, it reads these page by page.
func (s *service) pagesOfAll(ctx context.Context, kv mvcc.View, q *wire.RangeRequest) (
	pageFunc, error) {
	all, err := s.rangeInTurn(ctx, kv.Within(&mvcc.Allowance{Bytes: s.smallResponse()}), q)
	later := mvcc.Exceeds(err)
	if later {
		all, err = s.keysOf(ctx, kv, *q)
	}
	rev, pageBytes := q.Revision, int(s.cfg.Memory.Page())
	if rev <= 0 {
		rev = kv.Rev()
	}
	return func(n int) (res mvcc.Result, last bool, err error) {
		res, n = all, min(n, len(all.KVs))
		res.KVs = all.KVs[:n:n]
		if later && !q.KeysOnly {
			res.Strip = mvcc.StripNothing
			res.KVs, err = kv.PageAt(res.KVs, rev, pageBytes)
		}
		all.KVs = all.KVs[len(res.KVs):]
		return res, len(all.KVs) == 0, err
	}, err
}

// keysOf reads a large range, and keeps no values from the disk. It has a reservation meanwhile.
func (s *service) keysOf(ctx context.Context, kv mvcc.View, q wire.RangeRequest) (
	all mvcc.Result, err error) {
	q.KeysOnly = true
	read := func(_ *machine.View, now mvcc.View) (_ int64, err error) {
		all, err = kv.Within(now.Allowance()).Range(&q)
		return 0, err
	}
	_, reserved, err := s.readView(ctx, fair.RangeCost(kv, &q), read, func() {})
	if q.Target == wire.SortByValue {
		for i, record := range all.KVs {
			all.KVs[i] = wire.KV(wire.BytesString(record.AppendStripped(nil)))
		}
	}
	if reserved != nil {
		reserved.Release()
	}
	return all, err
}

// pageFunc reads up to n more records of a stream.
type pageFunc func(n int) (res mvcc.Result, last bool, err error)

// heldPages has the only reference to the view of a stream. It drops the view if the client has
// stopped reading, and the view holds much memory that is otherwise free, or a long list.
type heldPages struct {
	mu    sync.Mutex
	view  mvcc.View
	pages pageFunc // nil after the view is dropped
	timer *time.Timer
	// waitsSince is zero unless the stream waits for its client.
	waitsSince time.Time
}

var errStalled = status.Error(codes.Aborted, "cairn: the client did not read this stream for "+
	graceToRead.String()+", and the member needs its memory: begin again")

func holdPages(v mvcc.View, pages pageFunc, newest func() mvcc.View, freeList func()) *heldPages {
	h := &heldPages{view: v, pages: pages}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.timer = time.AfterFunc(graceToRead, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.waitsSince.IsZero() || time.Since(h.waitsSince) < graceToRead {
			return // awaitClient sets the timer
		}
		if freeList != nil {
			h.pages = nil
			freeList()
		}
		if h.pages == nil || h.view.Outdated(newest()) {
			h.view, h.pages = mvcc.View{}, nil
		} else {
			h.timer.Reset(checkPinsEvery)
		}
	})
	return h
}

func (h *heldPages) next(n int) (mvcc.Result, bool, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pages == nil {
		return mvcc.Result{}, false, errStalled
	}
	return h.pages(n)
}

// awaitClient counts the time against the client, until done is called. The time in the member's
// own queues does not count.
func (h *heldPages) awaitClient() (done func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waitsSince = time.Now()
	h.timer.Reset(graceToRead)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.waitsSince = time.Time{}
	}
}

func (h *heldPages) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.view, h.pages = mvcc.View{}, nil
	h.timer.Stop()
}
