package lockcmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/lastrun"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
)

// recordWithin is the time that a holder gets to store its record. Until then, a caller does not
// know whether the holder runs this period, and exit code 75 could be wrong.
const recordWithin = handoverLimit + time.Second

// watchDelay spares the watch of the record to a caller that finds the lock free.
const watchDelay = 100 * time.Millisecond

// errStarted means that another caller has started the command in this period.
var errStarted = errors.New("the command has been started in this period")

// errReplaced means that a later call waits for the lock in the place of this one.
var errReplaced = errors.New("a later call waits")

// periodicJob is one call of "lock --once-per".
type periodicJob struct {
	*frame.Session
	*lockRequest
	c    *client.Client
	last lastrun.Last // as it was read last
}

func lockOncePerPeriod(
	ctx context.Context, a *frame.Session, c *client.Client, r *lockRequest,
) error {
	// A machine that lacks the command must not use up the period.
	if _, err := supervise.Find(r.command[0]); err != nil {
		return frame.WithCode(supervise.NotStarted(err).Code, err)
	}
	j := &periodicJob{Session: a, lockRequest: r, c: c}
	err := j.lockAndRun(ctx)
	if errors.Is(err, errStarted) {
		return j.explainSkip(time.Now())
	}
	if errors.Is(err, errReplaced) {
		return frame.Fail(exitLockBusy, "an earlier run of %s has not ended, and a later call "+
			"waits for it. To see that run: %s", words.Shown(r.name),
			a.Command("locks", []string{r.name}, ""))
	}
	if errors.Is(err, lastrun.ErrNoAccess) {
		return fmt.Errorf("%w. Root can allow both: %s", err,
			a.GrantCommand(r.name+"/", r.name+jobrecord.Suffix))
	}
	return err
}

func (j *periodicJob) lockAndRun(ctx context.Context) error {
	// The next call comes within a period, so calls do not pile up while no member answers.
	period := j.schedule.PeriodAt(time.Now())
	inPeriod, endPeriod := context.WithTimeout(ctx, max(period.Length(), j.wait, j.Timeout()))
	defer endPeriod()
	reach, cancel := reachable(inPeriod, j.Session, j.lockRequest)
	defer cancel()
	if err := j.read(reach); err != nil {
		return err
	}
	if early := j.schedule.Early(j.last.Record, time.Now()); early > 0 {
		if err := clock.Sleep(ctx, early); err != nil {
			return err
		}
		return j.lockAndRun(ctx)
	}
	if !j.isDue(time.Now()) {
		return errStarted
	}

	h, err := j.takeLock(ctx, reach, period.To)
	if errors.Is(err, errStarted) {
		return j.lockAndRun(ctx) // it reads the new record
	}
	if err != nil {
		return err
	}
	defer j.sweep(ctx)
	defer giveBack(j.c, h.session)
	return runLocked(ctx, j.Session, h, j.lockRequest, j.begin)
}

// takeLock leaves when another caller starts the command, and not only when that has ended. It also
// leaves for a later call.
func (j *periodicJob) takeLock(ctx, reach context.Context, periodEnd time.Time) (*holding, error) {
	waiting, endWait := context.WithCancelCause(ctx)
	defer endWait(nil)
	request, rev := *j.lockRequest, j.last.ReadAt
	request.onSession = func(lease client.LeaseID) {
		go func() {
			if awaitReplacement(waiting, j.c, request.name, lease, periodEnd) {
				endWait(errReplaced)
			}
		}()
	}
	defer time.AfterFunc(watchDelay, func() {
		if awaitStart(waiting, j.c, request, rev) {
			endWait(errStarted)
		}
	}).Stop()
	h, err := takeLock(waiting, reach, j.Session, j.c, &request,
		time.Now().Add(max(j.wait, recordWithin)))
	if cause := context.Cause(waiting); err != nil && ctx.Err() == nil && cause != nil {
		return nil, cause
	}
	return h, err
}

// sweep now and then deletes the records of retired jobs, after this call has added one. The job
// has its result by then, so a failure is left to the next sweep.
func (j *periodicJob) sweep(ctx context.Context) {
	if j.last.Record == nil && rand.N(lastrun.SweepOneIn) == 0 {
		ctx, cancel := context.WithTimeout(ctx, j.Timeout())
		defer cancel()
		_ = lastrun.Sweep(ctx, j.c, j.name, time.Now())
	}
}

// awaitStart reports whether a run of the present period has begun after a revision. It is only a
// shortcut: the holder of the lock stores its record only if no other has come.
func awaitStart(ctx context.Context, c *client.Client, r lockRequest, rev int64) bool {
	for range c.Watch(ctx, r.name+jobrecord.Suffix, client.WithRev(rev+1)) {
		last, err := lastrun.Read(ctx, c, r.name)
		if err == nil && r.schedule.Judge(last.Record, time.Now()) != jobrecord.Due {
			return true
		}
	}
	return false
}

func (j *periodicJob) awaitPeriod(ctx context.Context) error {
	for {
		early := j.schedule.Early(j.last.Record, time.Now())
		if early == 0 {
			return nil
		}
		if err := clock.Sleep(ctx, early); err != nil {
			return err
		}
	}
}

func (j *periodicJob) read(ctx context.Context) error {
	return frame.Retry(ctx, func() (err error) {
		j.last, err = lastrun.Read(ctx, j.c, j.name)
		return err
	})
}

func (j *periodicJob) isDue(now time.Time) bool {
	return j.schedule.Judge(j.last.Record, now) == jobrecord.Due
}

// begin stores the record before the command starts, so that no crash allows a second start.
func (j *periodicJob) begin(
	ctx context.Context, h *holding,
) (end func(supervise.Result, error), _ error) {
	machine, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.Context(), cancel)()

	run, err := j.storeStart(ctx, h, machine)
	if errors.Is(err, client.ErrGuard) { // the record has changed before the lock was free
		if err := j.read(ctx); err != nil {
			return nil, err
		}
		run, err = j.storeStart(ctx, h, machine)
	}
	if errors.Is(err, client.ErrGuard) {
		err = fmt.Errorf("%s was not started: %w", j.command[0], lock.ErrLost)
	}
	return func(r supervise.Result, err error) { j.end(run, r, err) }, err
}

// storeStart relies on the last read. It returns client.ErrGuard if that is outdated.
func (j *periodicJob) storeStart(
	ctx context.Context, h *holding, machine string,
) (run *lastrun.Run, err error) {
	if err := j.awaitPeriod(ctx); err != nil { // the wait for the lock may have been long
		return nil, err
	}
	now := time.Now()
	if !j.isDue(now) {
		return nil, errStarted
	}
	record := j.schedule.Start(j.last.Record, machine, h.mutex.Key(), now)
	err = frame.Retry(ctx, func() (err error) {
		run, err = lastrun.Begin(ctx, j.c, j.name, record, h.Owner(), j.last)
		return err
	})
	return run, err
}

// end stores the result. failure is the error of "lock".
func (j *periodicJob) end(run *lastrun.Run, r supervise.Result, failure error) {
	ended, result := time.Now(), resultOf(r, failure)
	ctx, cancel := context.WithTimeout(j.c.Ctx(), j.Timeout())
	defer cancel()
	store := func() error { return run.End(ctx, *j.schedule, ended, result) }
	if r.NotStarted { // another machine may be able to start it
		store = func() error { return run.Cancel(ctx, j.last.Record) }
	}
	if err := frame.Retry(ctx, store); err != nil {
		_, _ = fmt.Fprintf(j.Stderr, "The result (%s) may not be stored: %v\n", result, err)
	}
}

func resultOf(r supervise.Result, failure error) string {
	switch {
	case failure != nil:
		return failure.Error()
	case !r.Done():
		return jobrecord.Stopped
	}
	return jobrecord.OK
}

// explainSkip writes to standard error, because standard output belongs to the command.
func (j *periodicJob) explainSkip(now time.Time) error {
	run := fmt.Sprintf("%s started %s at %s (result: %s)", words.Shown(j.last.Machine),
		words.Shown(j.name), j.last.Started.UTC().Format(time.RFC3339), words.Shown(j.last.Result))
	ahead := j.last.Started.Sub(now).Round(time.Second)
	free := j.Command("del", []string{j.name + jobrecord.Suffix}, "")
	switch verdict := j.schedule.Judge(j.last.Record, now); {
	case verdict == jobrecord.FarAhead:
		return fmt.Errorf("%s, which is %v ahead of this machine's clock. The command cannot "+
			"start here before then. Set the clocks right. If that time is wrong, also run: %s",
			run, ahead, free)
	case verdict == jobrecord.Ahead:
		run += fmt.Sprintf(", which is %v ahead of this machine's clock", ahead)
	case j.schedule.MayHaveLostRun(j.last.Record, now):
		// No error: a scheduler that calls each minute makes the same call, and loses nothing.
		run += ". If your scheduler calls only once per period, daylight saving time has moved " +
			"this call, and a run is lost: give --once-per the fields of its crontab line"
	}
	_, _ = fmt.Fprintf(j.Stderr, "Skipped: %s.\n", run)
	return nil
}
