package host

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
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

// checkedMember is what a fileChecker needs of the running member.
type checkedMember interface {
	machine() *machine.Machine
	onApplier(context.Context, func()) error
	inRound(context.Context, func(*replica.Replica)) error
	ProposeMessage(context.Context, wire.Kind, proto.Message) (machine.Result, error)
	RequestTimeout() time.Duration
}

// fileChecker verifies the files that a start needs, past all caches. A hash cannot do that: the
// caches answer its reads. One check runs at a time, and all who ask meanwhile share the next one.
type fileChecker struct {
	member checkedMember
	life   *lifecycle
	logger *slog.Logger
	log    *wal.Log
	labels *datadir.Databases // it may be nil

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
func newFileChecker(member checkedMember, life *lifecycle, cfg *Config) *fileChecker {
	c := &fileChecker{member: member, life: life, logger: cfg.Logger, log: cfg.Log,
		labels: cfg.Labels, due: newSignal()}
	at, now := cfg.Notebook.Saved.CheckedAt, time.Now().Unix()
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
	case <-c.life.stop:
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
		case <-c.life.stop:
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
	began := time.Now()
	disk := vfs.NewUncachedReader(c.life.ctx, c.debt)
	var err error
	if verifier, ok := c.member.machine().Engine().(vfs.Verifier); ok {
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
		c.logger.Debug("verified the files", "took", time.Since(began).String())
		return nil
	case disk.Err() == nil && !errors.Is(err, engine.ErrClosed): // a snapshot closes it
		c.logger.Warn("failed to verify the files", "error", err.Error())
	}
	return errCheckFailed
}

// verifyLabels writes the labels again if one is wrong: the member knows what they have to say.
func (c *fileChecker) verifyLabels(disk *vfs.UncachedReader) error {
	if c.labels == nil {
		return nil
	}
	fault := c.labels.VerifyLabels(disk, c.member.machine())
	if fault == nil || disk.Err() != nil {
		return disk.Err()
	}
	var err error
	// Only the applier changes the database in use, and the format.
	stopped := c.member.onApplier(c.life.ctx, func() {
		err = c.labels.RewriteLabels(c.member.machine())
	})
	if err = errors.Join(stopped, err); err == nil {
		c.logger.Warn("a file that a start needs was damaged or missing, and is written "+
			"again: check the disk, and programs that delete files", "error", fault.Error())
	}
	return err
}

// verifyLog raises no alarm for damage, because the data are whole.
func (c *fileChecker) verifyLog(disk *vfs.UncachedReader) error {
	if c.renewing.Load() {
		return errLogDamaged
	}
	err := c.log.VerifyOnDisk(disk)
	corrupt, damaged := errors.AsType[*wal.CorruptError](err)
	if !damaged {
		return err
	}

	c.logger.Error("the log is damaged, and the member replaces that part: do not stop "+
		"it before it logs that this is done, and check its disk", "error", corrupt.Error())
	c.renewing.Store(true)
	c.life.spawn(func() {
		defer c.renewing.Store(false)
		c.renewLog()
	})
	return errLogDamaged
}

// renewLog begins a new segment, and waits until a flush has made the earlier ones needless. That
// takes an entry in the new segment, so it proposes one without an effect.
func (c *fileChecker) renewLog() {
	for damaged := c.log.Cut(); !c.log.Released(damaged); {
		ctx, cancel := context.WithTimeout(c.life.ctx, c.member.RequestTimeout())
		// After a failure, the next round does both again.
		_ = c.member.inRound(ctx, (*replica.Replica).LogDamaged)
		_, _ = c.member.ProposeMessage(ctx, wire.KindAlarm,
			&pb.AlarmRequest{Action: pb.AlarmRequest_GET})
		cancel()
		if clock.Sleep(c.life.ctx, releasePoll) != nil {
			return
		}
	}
	c.logger.Warn("the damaged part of the log is replaced: no data is lost")
}
