package host

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// maxScans is how many scans for hashes run at a time. Further ones wait. The read before a
// compaction does not count.
const maxScans = 2

// HashKV hashes the keyspace at a revision, 0 for the present one (v3-grpc.md section 16.6). It
// also fails if the files of the database are damaged.
func (h *Host) HashKV(ctx context.Context, rev int64) (hash machine.KVHash, err error) {
	err = h.files.beside(ctx, func() error {
		hash, err = computeHash(ctx, h, rev, nil)
		return err
	})
	return hash, err
}

// HashAfter is HashKV for a comparison, which needs the hash after the compaction at a certain
// revision; nil stands for any. If this member cannot give that hash, it reads nothing.
//
// A hash of the present data is a deep check, so a check of the files follows. The comparison does
// not wait for that: a member with damaged files raises its own alarm.
func (h *Host) HashAfter(ctx context.Context, rev int64, compacted *int64) (machine.KVHash, error) {
	lastCompaction := h.KV().CompactRev()
	hash, err := computeHash(ctx, h, rev, compacted)
	if err == nil && hash.CompactRev >= lastCompaction {
		h.files.request()
	}
	return hash, err
}

func computeHash(
	ctx context.Context, h *Host, rev int64, compacted *int64,
) (machine.KVHash, error) {
	hash, ok := h.View().KnownHash(rev, compacted)
	if ok {
		return hash, nil
	}
	// The view is taken before pacedScan waits, so that no compaction overtakes rev meanwhile.
	records, state, err := h.Snapshot(ctx)
	if err != nil {
		return hash, err
	}
	defer records.Release()
	compute, err := state.Hasher(rev, compacted)
	if err != nil {
		return hash, err
	}
	err = pacedScan(ctx, h, records, func(paced engine.View) (err error) {
		hash, err = compute(paced)
		return err
	})
	return hash, err
}

// Scan is pacedScan for a hash that a client asks for. Like HashKV, it also checks the files.
func (h *Host) Scan(ctx context.Context, records engine.View, read func(engine.View) error) error {
	return h.files.beside(ctx, func() error { return pacedScan(ctx, h, records, read) })
}

// pacedScan waits until fewer than maxScans run, and calls read with a paced view of the records.
// Scans of that view fail when the context ends or the host stops.
func pacedScan(
	ctx context.Context, h *Host, records engine.View, read func(engine.View) error,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(h.life.ctx, func() { cancel(ErrStopping) })()
	select {
	case h.scans <- struct{}{}:
		defer func() { <-h.scans }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	err := read(pacedView{records, ctx.Done(), h.requests, new(atomic.Int64)})
	if errors.Is(err, ErrStopping) {
		return context.Cause(ctx)
	}
	return err
}
