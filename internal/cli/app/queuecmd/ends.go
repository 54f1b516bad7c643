package queuecmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
)

// After exit code 0, a worker waits a moment for a signal that may have cut the task short: see
// Signals.Settle. The next tasks run meanwhile. Each task keeps its claim until its end is stored,
// and the ends are stored in order. So a crash or a signal to all processes loses no task, and
// those that run again keep their order. A stop of the worker alone repeats none.

const (
	// minDoubt is added to the time that a task has run. A busy worker has a task at each moment,
	// so each signal meets one, however short it is.
	minDoubt = 10 * time.Millisecond
	// maxUnstored bounds the tasks that have succeeded, and would run again after a crash.
	maxUnstored = 8
)

// mayOverlap reports whether the next task may start before the end of this one is stored. That
// task may kill the worker, which costs this one an attempt. So it happens only to a first attempt
// that is not the last one.
func mayOverlap(r supervise.Result, attempt, attempts int) bool {
	return r.Done() && attempt == 1 && attempts > 1
}

// taskEnds stores the ends of tasks in the background. Only the loop of the worker calls it.
type taskEnds struct {
	stop     func() // is called after an error
	unstored chan struct{}
	last     *taskEnd
}

type taskEnd struct {
	stored chan struct{}
	err    error // the first one of this and all earlier tasks
}

func newTaskEnds(stop func()) *taskEnds {
	none := &taskEnd{stored: make(chan struct{})}
	close(none.stored)
	return &taskEnds{stop: stop, unstored: make(chan struct{}, maxUnstored-1), last: none}
}

// add begins to end a task at once, and then waits while too many ends are not stored.
func (e *taskEnds) add(task *queue.Task, end func(awaitEarlier func()) error) {
	e.addWith(task.EndInBackground, task.ID, end)
}

func (e *taskEnds) addWith(background func(func()), id string, end func(func()) error) {
	earlier, own := e.last, &taskEnd{stored: make(chan struct{})}
	e.last = own
	background(func() {
		err := end(func() { <-earlier.stored })
		if err != nil {
			err = fmt.Errorf("task %s: %w", words.Shown(id), err)
			e.stop()
		}
		<-earlier.stored
		own.err = cmp.Or(earlier.err, err)
		<-e.unstored
		close(own.stored)
	})
	e.unstored <- struct{}{}
}

// wait returns when all ends are stored, or have failed.
func (e *taskEnds) wait() error {
	<-e.last.stored
	return e.last.err
}
