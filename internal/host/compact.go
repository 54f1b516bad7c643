package host

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// compactions is what callers can learn about compactions: their hashes, and up to which revision
// old records are removed.
type compactions struct {
	mu       sync.Mutex
	hashes   machine.KVHashes
	finished milestone
}

// reset starts over when a database is put into use.
func (c *compactions) reset(finished int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hashes = nil
	c.finished.reach(uint64(max(0, finished))) // it is -1 before the first compaction
}

func (c *compactions) done(h *machine.KVHash, finished int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h != nil {
		c.hashes.Add(*h)
	}
	c.finished.reach(uint64(max(0, finished)))
}

// hash returns a stored hash, as machine.KVHashes.At does.
func (c *compactions) hash(rev int64, compacted *int64) (machine.KVHash, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hashes.At(rev, compacted)
}

// AwaitCompaction waits until the old records of the compaction at rev are removed, durably, and
// the size in use leaves them out.
func (h *Host) AwaitCompaction(ctx context.Context, rev int64) error {
	err := h.awaitRemoval(ctx, rev)
	if err == nil {
		err = h.machine().Engine().Flush()
	}
	if err == nil {
		h.weigh(ctx)
	}
	return err
}

func (h *Host) awaitRemoval(ctx context.Context, rev int64) error {
	return h.compactions.finished.await(ctx, h.life.stop, uint64(max(0, rev)))
}

// compactor removes old records after a compaction. First a goroutine hashes the records, then the
// applier removes the old ones in small steps between batches.
type compactor struct {
	host    *Host
	of      *machine.Machine // what it works on; nil between compactions
	hashing bool
	hashed  chan compactHashed
	result  *machine.KVHash
	steps   bool
	held    bool // the first step waits for watchers, or for the local history
	began   time.Time
	removed int
	wg      sync.WaitGroup
}

type compactHashed struct {
	hash machine.KVHash
	err  error
}

// due reports whether a step waits to be taken.
func (c *compactor) due() bool { return c.steps && !c.held }

// waits reports whether run must be called again later, although no step is due.
func (c *compactor) waits() bool { return c.steps && c.held }

// run does the next bit of work, if there is any.
func (c *compactor) run() error {
	h := c.host
	if c.steps && c.of != h.machine() {
		c.steps, c.result, c.of = false, nil, nil // the machine was replaced
	}
	if !c.hashing && !c.steps {
		if _, _, pending := h.machine().Compaction(); pending {
			c.begin()
		}
		return nil
	}
	if !c.steps {
		return nil
	}
	if c.held {
		_, rev, _ := c.of.Compaction()
		if c.held = h.holdsCompaction(rev); c.held {
			return nil
		}
	}
	began := time.Now()
	removed, done, err := h.machine().CompactStep(compactStep)
	if err != nil {
		return err
	}
	h.cfg.Metrics.CompactPause.Observe(float64(time.Since(began)) / float64(time.Millisecond))
	h.cfg.Metrics.CompactKeys.Add(float64(removed))
	c.removed += removed
	runtime.Gosched()
	if done {
		took := time.Since(c.began)
		h.cfg.Metrics.CompactTotal.Observe(float64(took) / float64(time.Millisecond))
		h.cfg.Metrics.CompactLast.SetToCurrentTime()
		h.cfg.Logger.Info("finished scheduled compaction", "compact-revision",
			h.machine().Compacted(), "took", took.String(), "removed", c.removed)
		h.compactions.done(c.result, h.machine().Compacted())
		h.flushes.weigh.raise()
		if hash := c.result; hash != nil {
			h.loopBox.put(onLoop{func(r *replica.Replica) { r.Compacted(*hash) }})
		}
		c.steps, c.result, c.of = false, nil, nil
		return c.run()
	}
	return nil
}

func (c *compactor) begin() {
	c.of, c.began, c.removed = c.host.machine(), time.Now(), 0
	c.held = true
	hash := c.of.CompactionHash(c.host.paced)
	if c.hashing, c.steps = hash != nil, hash == nil; c.hashing {
		c.wg.Go(func() {
			sum, err := hash()
			c.hashed <- compactHashed{sum, err}
		})
	}
}

func (c *compactor) hashDone(r compactHashed) {
	c.hashing, c.steps = false, true
	if c.of != c.host.machine() || errors.Is(r.err, ErrStopping) {
		return
	}
	if r.err != nil {
		c.host.cfg.Logger.Warn("failed to hash before compaction", "error", r.err.Error())
		return
	}
	c.result = &r.hash
	c.host.cfg.Logger.Info("storing new hash", "hash", r.hash.Hash, "revision", r.hash.Rev,
		"compact-revision", r.hash.CompactRev)
}

func (c *compactor) stop() { c.wg.Wait() }

func engineError(err error) error {
	var unknown *machine.UnknownEntryError
	if errors.As(err, &unknown) {
		return status.Errorf(codes.Unavailable, "cairn: %v", err)
	}
	return status.Errorf(codes.Unavailable, "cairn: the database cannot be written: %v", err)
}
