package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

const (
	defaultAttempts = 5
	defaultTTL      = 15 // seconds, as in package queue

	// watchDelay spares a short task the requests that watch its claim. They only find a claim that
	// somebody has deleted: the supervisor itself knows when the lease ends.
	watchDelay = 50 * time.Millisecond
)

// worker runs a command for one task after the other.
type worker struct {
	*frame.Session
	args        []string
	attempts    int
	ttl         int
	stopTimeout time.Duration

	environ    []string // that the command inherits
	signals    *supervise.Signals
	supervisor *supervise.Supervisor
	ends       *taskEnds

	stoppedAtEarlier bool // the stop has given back a task that has run before
}

func workCommand(a *frame.Session) *cobra.Command {
	w := &worker{Session: a}
	cmd := &cobra.Command{
		Use:   "work NAME -- COMMAND [ARGUMENT...]",
		Short: "Runs a command for each task, until it is stopped",
		Long: `Takes the oldest free task, and runs a command with the task on its standard input.
Then it takes the next one, or waits for it. Start any number of workers.

Exit code 0 finishes the task. Any other gives it back: after a pause of 2s, which
doubles each time, any worker gets it again. After its last attempt, a task is set
aside until "cairn queue retry". If a worker dies, another one gets its task.

The command finds CAIRN_TASK_ID and CAIRN_TASK_ATTEMPT in its environment, but not
the user and the password of the worker.

After SIGTERM or Ctrl-C, the command may finish its task within --stop-timeout. If it
does not, or gets a signal, the task goes back, and the attempt does not count.`,
		Example: `  cairn queue work queues/mails -- python3 send.py`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) < 2 || cmd.ArgsLenAtDash() != 1:
				return frame.BadArgs("name the queue, and the command behind --, as in: "+
					"%s queue work mails -- ./send.sh", a.ProgramName())
			case w.attempts < 1:
				return frame.BadArgs("--attempts must be 1 or more")
			case w.ttl < 1:
				return frame.BadArgs("--ttl must be 1 or more")
			}
			w.args = args[1:]
			// A worker that lacks the command must not use up the attempts of all tasks.
			if _, err := supervise.Find(w.args[0]); err != nil {
				return frame.WithCode(supervise.NotStarted(err).Code, err)
			}
			w.environ = supervise.HideCredentials(a.Environ)
			w.signals = supervise.TakeSignals(a, a.Signals)
			defer w.signals.Release()
			return withQueue(a, cmd, frame.TextOnly, args[0], w.work)
		},
	}
	cmd.Flags().IntVar(&w.attempts, "attempts", defaultAttempts,
		"set a task aside after this many attempts. The death of a worker counts")
	cmd.Flags().IntVar(&w.ttl, "ttl", defaultTTL,
		"seconds after which the task of a dead worker goes to another one")
	supervise.AddStopTimeout(cmd.Flags(), &w.stopTimeout,
		"how long the command may still work on its task after the worker was told to stop")
	return cmd
}

// work returns nil when the user has stopped it.
func (w *worker) work(ctx context.Context, q queue.Queue) error {
	q.TTL = time.Duration(w.ttl) * time.Second
	w.supervisor = &supervise.Supervisor{Stdout: w.Stdout, Stderr: w.Stderr, Signals: w.signals,
		Label: w.args}
	defer w.supervisor.Close()
	if err := checkAccess(ctx, q); err != nil {
		return unlessStopped(ctx, err)
	}
	w.signals.TellReady("")

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	w.ends = newTaskEnds(stop)
	err := w.takeTasks(ctx, q)
	return cmp.Or(w.ends.wait(), err)
}

func (w *worker) takeTasks(ctx context.Context, q queue.Queue) error {
	telling := queue.WithQuotaReport(tellingOfPauses(ctx, w.Session, q.Name), func(refusal error) {
		w.Note("The worker waits for room: %s. Root can raise the quota with \"cairn limit set\". "+
			"After an upgrade, \"cairn upgrade finish\" gives workers room beyond it.",
			status.Convert(refusal).Message())
	})
	for task, err := range q.Tasks(telling) {
		if err != nil {
			return unlessStopped(ctx, err)
		}
		w.handle(ctx, q, task)
		if ctx.Err() != nil {
			return nil
		}
	}
	return nil
}

func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// checkAccess finds a missing permission at the start, and not when the first task has failed. A
// server also checks the branch of a transaction that does not run.
func checkAccess(ctx context.Context, q queue.Queue) error {
	never := client.Compare(client.Version(q.Name+"/"), "<", 0)
	return frame.Retry(ctx, func() error {
		_, err := q.Client.Txn(ctx).If(never).Then(client.OpPut(q.AsidePrefix(), "")).Commit()
		return err
	})
}

// ending is what becomes of a task.
type ending int

const (
	finished ending = iota
	failed
	setAside
	givenBack // the task is not to blame: no pause follows, and the attempt does not count
)

// endingOf judges a run of the command. stopped says that the user has stopped the worker.
func endingOf(r supervise.Result, stopped, lastAttempt bool) ending {
	switch {
	case r.NotStarted:
		return givenBack
	case r.Expired: // the command was cut short, whatever its exit code is
		return failed
	case r.Done():
		return finished
	case stopped && !r.Crashed: // systemd also stops a worker because its task has failed
		return givenBack
	case r.Signaled && !r.Outside && !r.Crashed: // the worker has passed a signal on
		return givenBack
	case lastAttempt:
		return setAside
	}
	return failed
}

// handle runs a task. It returns when the next one may start, which can be before the end of this
// one is stored.
func (w *worker) handle(ctx context.Context, q queue.Queue, task *queue.Task) {
	switch {
	case ctx.Err() != nil:
		w.ends.add(task, func(func()) error {
			return w.store(ctx, q, task, givenBack, "the worker stops")
		})
	case task.Attempts > w.attempts:
		w.ends.add(task, func(func()) error {
			return w.store(ctx, q, task, setAside, "its workers have died")
		})
	default:
		started := time.Now()
		r := w.run(ctx, task)
		w.ends.add(task, func(awaitEarlier func()) error {
			settled := w.signals.Settle(r, started.Add(-minDoubt))
			awaitEarlier()
			return w.conclude(ctx, q, task, settled)
		})
		if mayOverlap(r, task.Attempts, w.attempts) {
			return
		}
	}
	_ = w.ends.wait() // work returns the error
}

// conclude stores the end of a task that has run. The calls come in the order of the tasks.
func (w *worker) conclude(
	ctx context.Context, q queue.Queue, task *queue.Task, r supervise.Result,
) error {
	end, reason := endingOf(r, ctx.Err() != nil, task.Attempts == w.attempts), reasonOf(r)
	if end == finished && w.stoppedAtEarlier { // else the earlier one would run last
		end, reason = givenBack, "an earlier one runs again, and the tasks keep their order"
	}
	w.stoppedAtEarlier = end == givenBack && ctx.Err() != nil
	task.Cause = reason // never the command's output, which may have secrets
	if err := w.store(ctx, q, task, end, reason); err != nil {
		return err
	}
	if r.NotStarted && !r.Expired { // each further task would meet the same cause
		return frame.WithCode(r.Code, errors.New(r.Failure))
	}
	return nil
}

func reasonOf(r supervise.Result) string {
	switch {
	case r.Expired:
		return "the lease was not renewed in time"
	case r.Failure != "":
		return r.Failure
	case r.Signaled:
		return "a signal may have cut it short"
	}
	return "the worker stops"
}

func (w *worker) store(
	ctx context.Context, q queue.Queue, task *queue.Task, end ending, reason string,
) error {
	id := words.Shown(task.ID)
	store, report := task.Release, fmt.Sprintf("Task %s has failed in attempt %d of %d: %s.",
		id, task.Attempts, w.attempts, reason)
	switch end {
	case givenBack:
		store, report = task.GiveBack, fmt.Sprintf("Task %s goes back to the queue: %s.", id, reason)
	case finished:
		store, report = func(ctx context.Context) error { return task.Done(ctx) }, ""
	case setAside:
		store = task.SetAside
	}
	err := w.insist(ctx, store)
	if end == setAside { // the task may have a new ID now
		report = fmt.Sprintf("Task %s is set aside after %s: %s. To put it back, run: %s", id,
			words.Counted(int64(min(task.Attempts, w.attempts)), "attempt"), reason,
			w.Command("queue retry", []string{q.Name, task.ID}, ""))
	}
	if end == setAside && err != nil && !errors.Is(err, queue.ErrTaken) && ctx.Err() == nil {
		// A size or a limit may forbid it. Then this one task would end each worker.
		report = fmt.Sprintf("Task %s cannot be set aside, and stays in the queue: %v. "+
			"To drop it, run: %s", id, err, w.Command("del", []string{q.Name + "/" + task.ID}, ""))
		err = w.insist(ctx, task.Release)
	}
	switch {
	case errors.Is(err, queue.ErrTaken):
		w.Note("Task %s no longer belongs to this worker. Another one may run it again.", id)
	case err != nil:
		return fmt.Errorf("its end may not be stored, so it may run again: %w", err)
	case report != "":
		w.Note("%s", report)
	}
	return nil
}

// insist outlasts an outage. After the user has stopped the worker, it tries for one more timeout.
func (w *worker) insist(ctx context.Context, call func(context.Context) error) error {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(w.Timeout(), cancel) })()
	return frame.Retry(late, func() error { return call(late) })
}

// run runs the command while the worker has the task.
func (w *worker) run(ctx context.Context, task *queue.Task) supervise.Result {
	input, feed, err := os.Pipe()
	if err != nil {
		return supervise.NotStarted(err)
	}
	defer func() { _, _ = input.Close(), feed.Close() }()
	go func() {
		_, _ = io.WriteString(feed, task.Value) // the command need not read all of it
		_ = feed.Close()
	}()

	owned, lose := context.WithCancel(context.WithoutCancel(ctx))
	defer lose()
	defer context.AfterFunc(task.Session().Ctx(), lose)()
	defer time.AfterFunc(watchDelay, func() {
		task.AwaitLoss(owned)
		lose()
	}).Stop()
	defer context.AfterFunc(ctx, func() {
		w.Note("The worker stops after task %s, which has %v to finish. A second signal stops it now.",
			words.Shown(task.ID), w.stopTimeout)
	})()

	// Without the shield, a signal to the process group could cut the task short unnoticed.
	c := supervise.Command{Kind: supervise.Task, Args: w.args, Shielded: true, Stdin: input,
		PassesInput: true, Stdout: w.Stdout, Stderr: w.Stderr, Signals: w.signals, Stop: ctx.Done(),
		StopTimeout: w.stopTimeout, Lease: task.Session(), Lost: owned.Done(),
		Supervisor: w.supervisor,
		Env: slices.Concat(w.environ, []string{"CAIRN_TASK_ID=" + task.ID,
			"CAIRN_TASK_ATTEMPT=" + strconv.Itoa(task.Attempts)})}
	return c.Run()
}
