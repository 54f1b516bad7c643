package host

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/machine"
)

// compactions tells callers up to which revision old records are removed.
type compactions struct{ finished milestone }

func (c *compactions) done(finished int64) {
	c.finished.reach(uint64(max(0, finished))) // it is -1 before the first compaction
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

// compactor removes old records after a compaction. First a goroutine reads them, then the
// applier removes them in small steps between batches.
type compactor struct {
	host    *Host
	of      *machine.Machine // what it works on; nil between compactions
	reading bool
	read    chan error
	steps   bool
	held    bool // the first step waits for watchers, or for the local history
	began   time.Time
	removed int
	wg      sync.WaitGroup
}

// due reports whether a step waits to be taken.
func (c *compactor) due() bool { return c.steps && !c.held }

// waits reports whether run must be called again later, although no step is due.
func (c *compactor) waits() bool { return c.steps && c.held }

// run does the next bit of work, if there is any.
func (c *compactor) run() error {
	h := c.host
	if c.steps && c.of != h.machine() {
		c.steps, c.of = false, nil // the machine was replaced
	}
	if !c.reading && !c.steps {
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
		h.compactions.done(h.machine().Compacted())
		h.flushes.weigh.raise()
		c.steps, c.of = false, nil
		return c.run()
	}
	return nil
}

func (c *compactor) begin() {
	c.of, c.began, c.removed = c.host.machine(), time.Now(), 0
	c.held = true
	read := c.of.PrepareCompaction(c.host.paced)
	c.reading, c.steps = read != nil, read == nil
	if c.reading {
		c.wg.Go(func() { c.read <- read() })
	}
}

func (c *compactor) readDone(err error) {
	c.reading, c.steps = false, true
	if err != nil && c.of == c.host.machine() && !errors.Is(err, ErrStopping) {
		c.host.cfg.Logger.Warn("failed to hash before compaction", "error", err.Error())
	}
}

func (c *compactor) stop() { c.wg.Wait() }

func engineError(err error) error {
	var unknown *machine.UnknownEntryError
	if errors.As(err, &unknown) {
		return status.Errorf(codes.Unavailable, "cairn: %v", err)
	}
	return status.Errorf(codes.Unavailable, "cairn: the database cannot be written: %v", err)
}
