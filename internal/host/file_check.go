package host

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// releasePoll is the time between two looks at a log that is getting rid of a damaged segment.
const releasePoll = 5 * time.Second

// A caller waits for a check for these shares of its time. The response needs the rest.
const (
	usualShare   = 0.5
	awaitedShare = 0.9
)

var (
	errLogDamaged = status.Error(codes.DataLoss, "cairn: the log of this member is damaged, so "+
		"it would not start again: do not stop it. With a quorum, it replaces that part within "+
		"a minute. Then check again")
	errCheckLate = status.Error(codes.Aborted, "cairn: the check of this member's files has not "+
		"ended in time: give the command a longer --command-timeout, such as 10m")
	errCheckFailed = status.Error(codes.Aborted, "cairn: this member could not check all its "+
		"files: see its log, and check again")
)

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
	done chan struct{}
	err  error // as verify returns it; it is set before done is closed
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
// reports damage by the alarm. A caller with wire.AwaitsFiles gets no success without a result.
func (c *fileChecker) beside(ctx context.Context, hash func() error) error {
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	check := c.request()
	if err := hash(); err != nil {
		return err
	}

	if wire.AwaitsFiles(ctx) {
		return c.await(ctx, check, awaitedShare)
	}
	err := c.await(ctx, check, usualShare)
	if errors.Is(err, errCheckLate) || errors.Is(err, errCheckFailed) {
		return nil
	}
	return err
}

// await gives a check a share of the time that the caller has left.
func (c *fileChecker) await(ctx context.Context, check *fileCheck, share float64) error {
	var late <-chan time.Time
	if deadline, ok := ctx.Deadline(); ok {
		late = time.After(time.Duration(share * float64(time.Until(deadline))))
	}
	select {
	case <-check.done:
		return check.err
	case <-late:
		return errCheckLate
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-c.host.life.stop:
		return ErrStopping
	}
}

// LogDamaged reports whether the next start would fail at a damaged part of the log.
func (h *Host) LogDamaged() bool { return h.files.renewing.Load() }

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

		check.err = c.verify()
		close(check.done)
	}
}

// verify returns nil only if the files are fit for a start. Else it returns errLogDamaged,
// errCheckFailed, or the damage of the database. The engine also tells its owner of that.
func (c *fileChecker) verify() error {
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
		err = errors.Join(c.verifyLabels(disk), c.verifyLog(disk))
	}

	switch {
	case errors.Is(err, errLogDamaged):
		return errLogDamaged
	case err == nil:
		c.checkedAt.Store(time.Now().Unix())
		h.cfg.Logger.Debug("verified the files", "took", time.Since(began).String())
		return nil
	case disk.Err() == nil && !errors.Is(err, engine.ErrClosed): // a snapshot closes it
		h.cfg.Logger.Warn("failed to verify the files", "error", err.Error())
	}
	return errCheckFailed
}

// verifyLabels writes the labels again if one is wrong: the member knows what they have to say.
func (c *fileChecker) verifyLabels(disk *vfs.UncachedReader) error {
	h, labels := c.host, c.host.cfg.Labels
	if labels == nil {
		return nil
	}
	fault := labels.VerifyLabels(disk, h.machine())
	if fault == nil || disk.Err() != nil {
		return disk.Err()
	}
	var err error
	// Only the applier changes the database in use, and the format.
	stopped := h.onApplier(h.life.ctx, func() { err = labels.RewriteLabels(h.machine()) })
	if err = errors.Join(stopped, err); err == nil {
		h.cfg.Logger.Warn("a file that a start needs was damaged or missing, and is written "+
			"again: check the disk, and programs that delete files", "error", fault.Error())
	}
	return err
}

// verifyLog raises no alarm for damage, because the data are whole.
func (c *fileChecker) verifyLog(disk *vfs.UncachedReader) error {
	if c.renewing.Load() {
		return errLogDamaged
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
	return errLogDamaged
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
