package host

import (
	"context"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

// space is what the host keeps about space. The replica decides what fits.
type space struct {
	size    atomic.Int64         // of the files of the database
	disk    atomic.Pointer[disk] // nil if not known
	telling atomic.Bool          // an alarm NOSPACE is being raised
	merged  atomic.Int64         // the records of the compaction at this revision take no space

	compressAsked atomic.Uint64 // counts the calls of awaitCompression
	compressed    milestone     // the last of them that a flush has served
}

// weigh measures the database without the records that compactions have removed.
func (h *Host) weigh(ctx context.Context) {
	if w, ok := h.machine().Engine().(engine.Weigher); ok {
		_ = w.Weigh(ctx) // the records count for longer then; the engine reports its own trouble
	}
	h.measure()
	h.shared.SetUnweighed(false)
}

// makeRoom is the check replica.MeasureDatabase. The size in use is an estimate: it lags behind a
// compaction, and counts new records before their compression. So a write that does not fit waits
// for a flush, and until the compacted records are really gone. If that takes too long, the write
// fails without an alarm, and the work goes on.
func (h *Host) makeRoom(ctx context.Context, cost int64) error {
	h.measure()
	if h.shared.HasRoom(cost, h.View()) || h.View().NoSpace() || h.Failed() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, h.RequestTimeout()/2)
	defer cancel()
	if !h.shared.Fits(cost) && h.shared.FitsFlushed(cost) {
		h.awaitCompression(ctx)
	}
	if !h.shared.HasRoom(cost, h.View()) {
		h.freeCompacted(ctx, cost)
	}
	if ctx.Err() != nil && !h.shared.HasRoom(cost, h.View()) {
		return wire.ErrNoSpace
	}
	return nil
}

// awaitCompression has the flusher do the work, because a flush cannot be canceled.
func (h *Host) awaitCompression(ctx context.Context) {
	request := h.space.compressAsked.Add(1)
	h.flushes.compress.raise()
	_ = h.space.compressed.await(ctx, h.life.stop, request) // the caller looks at the size
}

// compress flushes the database, and measures it. One flush serves all writes that wait.
func (h *Host) compress() {
	request := h.space.compressAsked.Load()
	if h.machine().Engine().Flush() == nil { // the engine reports its own trouble
		h.measure()
		h.space.compressed.reach(request)
	}
}

// freeCompacted finishes the last compaction. That frees the index; the quota needs a merge, too.
func (h *Host) freeCompacted(ctx context.Context, cost int64) {
	rev := h.KV().CompactRev()
	if rev <= h.space.merged.Load() {
		return
	}
	if h.awaitRemoval(ctx, rev) == nil && !h.shared.Fits(cost) {
		_ = h.merge(ctx) // a database that cannot shrink is full
		if ctx.Err() == nil {
			defer h.space.merged.Store(rev) // after the measurement, which other writes rely on
		}
	}
	h.measure()
}

// merge has the engine free the space of all that is deleted.
func (h *Host) merge(ctx context.Context) error {
	if t, ok := h.machine().Engine().(interface{ Defragment(context.Context) error }); ok {
		return t.Defragment(ctx)
	}
	return nil
}

// Stored estimates the space that records of so many bytes take in the database.
func (h *Host) Stored(bytes int64) int64 {
	if c, ok := h.machine().Engine().(interface{ Compression() float64 }); ok {
		return int64(float64(bytes) * c.Compression())
	}
	return bytes
}

// Uncompressed estimates the bytes of all records in use, without compression.
func (h *Host) Uncompressed() int64 {
	inUse, flushed := h.shared.InUse(), h.shared.Flushed()
	if c, ok := h.machine().Engine().(interface{ FlushedCompression() float64 }); ok {
		return int64(float64(flushed)/c.FlushedCompression()) + inUse - flushed
	}
	return inUse
}

// tellFull proposes an alarm NOSPACE, unless it is nil or another one is on its way.
func (h *Host) tellFull(ctx context.Context, alarm *pb.AlarmRequest) {
	if alarm == nil || !h.space.telling.CompareAndSwap(false, true) {
		return
	}
	defer h.space.telling.Store(false)
	if index := h.Index(); index.Full() {
		h.logIndexFull(index)
	} else {
		h.cfg.Logger.Warn("database space exceeded, raising alarm", "size", h.shared.InUse(),
			"quota", h.cfg.QuotaBytes)
	}
	_, err := h.ProposeMessage(ctx, wire.KindAlarm, alarm)
	if err != nil {
		h.cfg.Logger.Warn("failed to raise alarm", "alarm", "NOSPACE", "error", err.Error())
	}
}

// Defragment gives unused space back, beside the traffic. It returns when that is done, and the
// size is what is left, or when the context ends; the work goes on then.
func (h *Host) Defragment(ctx context.Context) error {
	h.awaitRemovals(ctx)
	err := h.merge(ctx)
	if fs, ok := h.cfg.FS.(interface{ Drain() }); ok && ctx.Err() == nil {
		fs.Drain()
	}
	h.measure()
	h.checkDisk()
	switch {
	case engine.IsDamage(err):
	case vfs.IsNoSpace(err):
		return status.Errorf(codes.ResourceExhausted,
			"cairn: defragment needs free disk space; free some, and try again: %v", err)
	case err != nil && ctx.Err() == nil: // also if a snapshot has replaced the database
		return status.Errorf(codes.Unavailable,
			"cairn: defragment has failed; check the log of the member, and try again: %v", err)
	}
	return err
}

// awaitRemovals lets a compaction finish, so that Defragment frees its space. A physical compaction
// waits for one member only. This takes at most a minute, or half of the caller's time.
func (h *Host) awaitRemovals(ctx context.Context) {
	if h.Failed() != nil || h.DiskFull() {
		return
	}
	limit := time.Minute
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if committed := h.Committed(); committed > h.View().Applied {
		_ = h.effective.await(ctx, h.life.stop, committed)
	}
	if rev := h.KV().CompactRev(); rev > 0 {
		_ = h.AwaitCompaction(ctx, rev) // without it, Defragment only frees less
	}
}
