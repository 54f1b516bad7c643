package lockcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/lastrun"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/wire/jobrecord"
)

// recordWithin is the time that a holder gets to store its record. Until then, a caller does not
// know whether the holder runs this period, and exit code 75 could be wrong.
const recordWithin = handoverLimit + time.Second

// errStarted means that another caller has started the command in this period.
var errStarted = errors.New("the command has been started in this period")

// periodicJob is one call of "lock --once-per".
type periodicJob struct {
	*frame.Session
	*lockRequest
	c    *client.Client
	last *jobrecord.Record // as it was read last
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
		return j.explainSkip()
	}
	if errors.Is(err, lastrun.ErrNoAccess) {
		return fmt.Errorf("%w. Root can allow both: %s", err, a.GrantCommand(r.name))
	}
	return err
}

func (j *periodicJob) lockAndRun(ctx context.Context) error {
	if err := j.awaitPeriod(ctx); err != nil {
		return err
	}
	giveUp := time.Now().Add(max(j.wait, recordWithin))
	reach, cancel := reachable(ctx, j.Session, j.lockRequest)
	defer cancel()
	_, rev, err := j.due(reach)
	if err != nil {
		return err
	}

	// A waiter leaves when another caller starts the command, and not only when that has ended.
	waiting, endWait := context.WithCancelCause(ctx)
	defer endWait(nil)
	go func() {
		if awaitStart(waiting, j.c, *j.lockRequest, rev) {
			endWait(errStarted)
		}
	}()
	h, err := takeLock(waiting, reach, j.Session, j.c, j.lockRequest, giveUp)
	endWait(nil)
	if err != nil {
		if errors.Is(context.Cause(waiting), errStarted) {
			return j.lockAndRun(ctx) // it reads the new record
		}
		return err
	}
	defer giveBack(j.c, h.session)
	return runLocked(ctx, j.Session, h, j.lockRequest, j.begin)
}

// awaitStart reports whether a run of the present period has begun after a revision. It is only a
// shortcut: the holder of the lock reads the record again.
func awaitStart(ctx context.Context, c *client.Client, r lockRequest, rev int64) bool {
	for range c.Watch(ctx, r.name+jobrecord.Suffix, client.WithRev(rev+1)) {
		last, _, err := lastrun.Read(ctx, c, r.name)
		if err == nil && jobrecord.Judge(last, time.Now(), r.period) != jobrecord.Due {
			return true
		}
	}
	return false
}

func (j *periodicJob) awaitPeriod(ctx context.Context) error {
	for {
		early := jobrecord.Early(time.Now(), j.period)
		if early == 0 {
			return nil
		}
		if err := clock.Sleep(ctx, early); err != nil {
			return err
		}
	}
}

// due reads the record. It returns errStarted unless the command may start at the time now.
func (j *periodicJob) due(ctx context.Context) (now time.Time, rev int64, err error) {
	err = frame.Retry(ctx, func() (err error) {
		j.last, rev, err = lastrun.Read(ctx, j.c, j.name)
		return err
	})
	now = time.Now()
	if err == nil && jobrecord.Judge(j.last, now, j.period) != jobrecord.Due {
		err = errStarted
	}
	return now, rev, err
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
	if err := j.awaitPeriod(ctx); err != nil { // the wait for the lock may have been long
		return nil, err
	}
	now, rev, err := j.due(ctx)
	if err != nil {
		return nil, err
	}
	var run *lastrun.Run
	record := jobrecord.Record{Machine: machine, Started: now, Holder: h.mutex.Key()}
	err = frame.Retry(ctx, func() (err error) {
		run, err = lastrun.Begin(ctx, j.c, j.name, record, h.Owner(), rev)
		return err
	})
	if errors.Is(err, client.ErrGuard) {
		err = fmt.Errorf("%s was not started: %w", j.command[0], lock.ErrLost)
	}
	return func(r supervise.Result, err error) { j.end(run, r, err) }, err
}

// end stores the result. failure is the error of "lock".
func (j *periodicJob) end(run *lastrun.Run, r supervise.Result, failure error) {
	ended, result := time.Now(), resultOf(r, failure)
	ctx, cancel := context.WithTimeout(j.c.Ctx(), j.Timeout())
	defer cancel()
	store := func() error { return run.End(ctx, ended, result) }
	if r.NotStarted { // another machine may be able to start it
		store = func() error { return run.Cancel(ctx, j.last) }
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
func (j *periodicJob) explainSkip() error {
	now := time.Now()
	run := fmt.Sprintf("%s started %s at %s (result: %s)", words.Shown(j.last.Machine),
		words.Shown(j.name), j.last.Started.UTC().Format(time.RFC3339), words.Shown(j.last.Result))
	ahead := j.last.Started.Sub(now).Round(time.Second)
	switch jobrecord.Judge(j.last, now, j.period) {
	case jobrecord.FarAhead:
		return fmt.Errorf("%s, which is %v ahead of this machine's clock. The command cannot "+
			"start here before then. Set the clocks right. If that time is wrong, also run: %s",
			run, ahead, j.Command("del", []string{j.name + jobrecord.Suffix}, ""))
	case jobrecord.Ahead:
		run += fmt.Sprintf(", which is %v ahead of this machine's clock", ahead)
	}
	_, _ = fmt.Fprintf(j.Stderr, "Skipped: %s.\n", run)
	return nil
}
