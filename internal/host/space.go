package host

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

// spaceOwner is what a spaceKeeper needs of the running member.
type spaceOwner interface {
	machine() *machine.Machine
	Failed() error
	DiskFull() bool
	Committed() uint64
	ProposeMessage(context.Context, wire.Kind, proto.Message) (machine.Result, error)
	RequestTimeout() time.Duration
}

// spaceKeeper measures the database, and frees its space. The replica decides what fits.
type spaceKeeper struct {
	member      spaceOwner
	shared      *replica.Shared
	life        *lifecycle
	logger      *slog.Logger
	disks       *diskGauge
	quotaBytes  int64
	effective   *milestone
	compactions *compactions
	askFlusher  signal // for a call of compress

	size    atomic.Int64 // of the files of the database
	telling atomic.Bool  // an alarm NOSPACE is being raised
	merged  atomic.Int64 // the records of the compaction at this revision take no space

	compressAsked atomic.Uint64 // counts the calls of awaitCompression
	compressed    milestone     // the last of them that a flush has served
}

func (k *spaceKeeper) view() *machine.View { return k.member.machine().View() }

func (k *spaceKeeper) engine() engine.Engine { return k.member.machine().Engine() }

func (k *spaceKeeper) measure() {
	sizes := k.engine().Size()
	k.size.Store(sizes.Total)
	k.shared.MeasuredUnflushed(sizes.InUse, sizes.Unflushed)
	removed := int64(k.compactions.finished.at.Load()) // before the view, which changes first
	k.shared.MeasuredIndex(k.view().KV.Memory().Index, removed)
}

// weigh measures the database without the records that compactions have removed.
func (k *spaceKeeper) weigh(ctx context.Context) {
	if w, ok := k.engine().(engine.Weigher); ok {
		_ = w.Weigh(ctx) // the records count for longer then; the engine reports its own trouble
	}
	k.measure()
	k.shared.SetUnweighed(false)
}

// makeRoom is the check replica.MeasureDatabase. The size in use is an estimate: it lags behind a
// compaction, and counts new records before their compression. So a write that does not fit waits
// for a flush, and until the compacted records are really gone. If that takes too long, the write
// fails without an alarm, and the work goes on.
func (k *spaceKeeper) makeRoom(ctx context.Context, cost int64) error {
	k.measure()
	if k.shared.HasRoom(cost, k.view()) || k.view().NoSpace() || k.member.Failed() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, k.member.RequestTimeout()/2)
	defer cancel()
	if !k.shared.Fits(cost) && k.shared.FitsFlushed(cost) {
		k.awaitCompression(ctx)
	}
	if !k.shared.HasRoom(cost, k.view()) {
		k.freeCompacted(ctx, cost)
	}
	if ctx.Err() != nil && !k.shared.HasRoom(cost, k.view()) {
		return wire.ErrNoSpace
	}
	return nil
}

// awaitCompression has the flusher do the work, because a flush cannot be canceled.
func (k *spaceKeeper) awaitCompression(ctx context.Context) {
	request := k.compressAsked.Add(1)
	k.askFlusher.raise()
	_ = k.compressed.await(ctx, k.life.stop, request) // the caller looks at the size
}

// compress flushes the database, and measures it. One flush serves all writes that wait.
func (k *spaceKeeper) compress() {
	request := k.compressAsked.Load()
	if k.engine().Flush() == nil { // the engine reports its own trouble
		k.measure()
		k.compressed.reach(request)
	}
}

// freeCompacted finishes the last compaction. That frees the index; the quota needs a merge, too.
func (k *spaceKeeper) freeCompacted(ctx context.Context, cost int64) {
	rev := k.view().KV.CompactRev()
	if rev <= k.merged.Load() {
		return
	}
	if k.compactions.await(ctx, k.life.stop, rev) == nil && !k.shared.Fits(cost) {
		_ = k.merge(ctx) // a database that cannot shrink is full
		if ctx.Err() == nil {
			defer k.merged.Store(rev) // after the measurement, which other writes rely on
		}
	}
	k.measure()
}

// merge has the engine free the space of all that is deleted.
func (k *spaceKeeper) merge(ctx context.Context) error {
	if t, ok := k.engine().(interface{ Defragment(context.Context) error }); ok {
		return t.Defragment(ctx)
	}
	return nil
}

// tellFull proposes an alarm NOSPACE, unless it is nil or another one is on its way.
func (k *spaceKeeper) tellFull(ctx context.Context, alarm *pb.AlarmRequest) {
	if alarm == nil || !k.telling.CompareAndSwap(false, true) {
		return
	}
	defer k.telling.Store(false)
	if index := k.shared.Index(k.view()); index.Full() {
		logIndexFull(k.logger, index)
	} else {
		k.logger.Warn("database space exceeded, raising alarm", "size", k.shared.InUse(),
			"quota", k.quotaBytes)
	}
	_, err := k.member.ProposeMessage(ctx, wire.KindAlarm, alarm)
	if err != nil {
		k.logger.Warn("failed to raise alarm", "alarm", "NOSPACE", "error", err.Error())
	}
}

// defragment gives unused space back, beside the traffic. It returns when that is done, and the
// size is what is left, or when the context ends; the work goes on then.
func (k *spaceKeeper) defragment(ctx context.Context) error {
	k.awaitRemovals(ctx)
	err := k.merge(ctx)
	if fs, ok := k.disks.fs.(interface{ Drain() }); ok && ctx.Err() == nil {
		fs.Drain()
	}
	k.measure()
	k.disks.check()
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
func (k *spaceKeeper) awaitRemovals(ctx context.Context) {
	if k.member.Failed() != nil || k.member.DiskFull() {
		return
	}
	limit := time.Minute
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if committed := k.member.Committed(); committed > k.view().Applied {
		_ = k.effective.await(ctx, k.life.stop, committed)
	}
	if rev := k.view().KV.CompactRev(); rev > 0 {
		_ = k.awaitCompaction(ctx, rev) // without it, Defragment only frees less
	}
}

// awaitCompaction waits until the old records of the compaction at rev are removed, durably, and
// the size in use leaves them out.
func (k *spaceKeeper) awaitCompaction(ctx context.Context, rev int64) error {
	err := k.compactions.await(ctx, k.life.stop, rev)
	if err == nil {
		err = k.engine().Flush()
	}
	if err == nil {
		k.weigh(ctx)
	}
	return err
}

// Defragment gives unused space back: see spaceKeeper.defragment.
func (h *Host) Defragment(ctx context.Context) error { return h.space.defragment(ctx) }

// AwaitCompaction waits until a compaction has freed its space: see spaceKeeper.awaitCompaction.
func (h *Host) AwaitCompaction(ctx context.Context, rev int64) error {
	return h.space.awaitCompaction(ctx, rev)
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
