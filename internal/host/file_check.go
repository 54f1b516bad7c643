package host

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// releasePoll is the time between two looks at a log that is getting rid of a damaged segment.
const releasePoll = 5 * time.Second

// fileChecker verifies the files that a start needs, past all caches. A hash cannot do that: the
// caches answer its reads. One check runs at a time, and all who ask meanwhile share the next one.
type fileChecker struct {
	host      *Host
	due       signal
	waiting   atomic.Int32 // callers
	checkedAt atomic.Int64 // notes.Notes.CheckedAt
	renewing  atomic.Bool  // renewLog runs

	mu   sync.Mutex
	next *fileCheck // nil if nobody has asked
}

// fileCheck is one pass over the files.
type fileCheck struct {
	done   chan struct{}
	damage error // of the database; it is set before done is closed
}

// newFileChecker takes the time of the last check from the notes. Without one, or with one in the
// future, the time counts from now.
func newFileChecker(h *Host) *fileChecker {
	c := &fileChecker{host: h, due: newSignal()}
	at, now := h.cfg.Notebook.Saved.CheckedAt, time.Now().Unix()
	if at <= 0 || at > now {
		at = now
	}
	c.checkedAt.Store(at)
	return c
}

// age returns the time since the last check.
func (c *fileChecker) age() time.Duration {
	return time.Duration(time.Now().Unix()-c.checkedAt.Load()) * time.Second
}

// request returns a check that has not begun yet.
func (c *fileChecker) request() *fileCheck {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = &fileCheck{done: make(chan struct{})}
		c.due.raise()
	}
	return c.next
}

// beside runs the hash for a client, and a check at the same time. The disk can be much slower than
// the hash, so the check gets only half of the time that the caller has left. It then goes on, and
// reports damage by the alarm.
func (c *fileChecker) beside(ctx context.Context, hash func() error) error {
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	check := c.request()
	if err := hash(); err != nil {
		return err
	}

	var late <-chan time.Time
	if deadline, ok := ctx.Deadline(); ok {
		late = time.After(time.Until(deadline) / 2)
	}
	select {
	case <-check.done:
		return check.damage
	case <-late:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-c.host.life.stop:
		return ErrStopping
	}
}

func (c *fileChecker) debt() diskqueue.Debt {
	if c.waiting.Load() > 0 {
		return diskqueue.Awaited
	}
	return 0
}

// run is the goroutine of the checker.
func (c *fileChecker) run() {
	for {
		select {
		case <-c.host.life.stop:
			return
		case <-c.due:
		}
		c.mu.Lock()
		check := c.next
		c.next = nil
		c.mu.Unlock()

		check.damage = c.verify()
		close(check.done)
	}
}

// verify returns the damage of the database. The engine also tells its owner of that.
func (c *fileChecker) verify() (damage error) {
	h, began := c.host, time.Now()
	disk := vfs.NewUncachedReader(h.life.ctx, c.debt)
	var err error
	if verifier, ok := h.machine().Engine().(vfs.Verifier); ok {
		err = verifier.Verify(disk)
	}
	if engine.IsDamage(err) {
		return err
	}
	if err == nil {
		err = c.verifyLog(disk)
	}

	if err == nil {
		c.checkedAt.Store(time.Now().Unix())
		h.cfg.Logger.Debug("verified the files", "took", time.Since(began).String())
	} else if disk.Err() == nil && !errors.Is(err, engine.ErrClosed) { // a snapshot closes it
		h.cfg.Logger.Warn("failed to verify the files", "error", err.Error())
	}
	return nil
}

// verifyLog raises no alarm for damage, because the data are whole.
func (c *fileChecker) verifyLog(disk *vfs.UncachedReader) error {
	if c.renewing.Load() {
		return nil
	}
	err := c.host.log.wal.VerifyOnDisk(disk)
	corrupt, damaged := errors.AsType[*wal.CorruptError](err)
	if !damaged {
		return err
	}

	c.host.cfg.Logger.Error("the log is damaged, and the member replaces that part: do not stop "+
		"it before it logs that this is done, and check its disk", "error", corrupt.Error())
	c.renewing.Store(true)
	c.host.life.spawn(func() {
		defer c.renewing.Store(false)
		c.renewLog()
	})
	return nil
}

// renewLog begins a new segment, and waits until a flush has made the earlier ones needless. That
// takes an entry in the new segment, so it proposes one without an effect.
func (c *fileChecker) renewLog() {
	h := c.host
	for damaged := h.log.wal.Cut(); !h.log.wal.Released(damaged); {
		ctx, cancel := context.WithTimeout(h.life.ctx, h.RequestTimeout())
		// After a failure, the next round proposes it again.
		_, _ = h.ProposeMessage(ctx, wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
		cancel()
		if clock.Sleep(h.life.ctx, releasePoll) != nil {
			return
		}
	}
	h.cfg.Logger.Warn("the damaged part of the log is replaced: no data is lost")
}
