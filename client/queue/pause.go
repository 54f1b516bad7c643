package queue

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
)

func (q Queue) pauseKey() string { return keylayout.PauseKey(q.name()) }

func (q Queue) notPaused() client.Cmp {
	return client.Compare(client.Version(q.pauseKey()), "=", 0)
}

// Pause keeps all workers from taking tasks, until Resume. They finish the tasks that they have,
// and producers can still add tasks. changed is false if the queue was paused already.
func (q Queue) Pause(ctx context.Context) (changed bool, _ error) {
	if err := q.validate(); err != nil {
		return false, err
	}
	resp, err := q.Client.Txn(ctx).If(q.notPaused()).
		Then(client.OpPut(q.pauseKey(), taskstate.Record{Time: time.Now()}.Encode())).Commit()
	return err == nil && resp.Succeeded, err
}

// Resume lets the workers take tasks again. changed is false if the queue was not paused.
func (q Queue) Resume(ctx context.Context) (changed bool, _ error) {
	if err := q.validate(); err != nil {
		return false, err
	}
	resp, err := q.Client.Delete(ctx, q.pauseKey())
	return err == nil && resp.Deleted > 0, err
}

// IsPaused reports whether the queue waits for Resume.
func (q Queue) IsPaused(ctx context.Context) (bool, error) {
	if err := q.validate(); err != nil {
		return false, err
	}
	resp, err := q.Client.Get(ctx, q.pauseKey(), client.WithCountOnly())
	return err == nil && resp.Count > 0, err
}

type pauseReport struct{}

// WithPauseReport returns a context for Tasks. The loop calls report once when it begins to wait
// for Resume, and once when it goes on. With any other context, it writes to the log of the client.
func WithPauseReport(ctx context.Context, report func(paused bool)) context.Context {
	return context.WithValue(ctx, pauseReport{}, report)
}

// pauseNotes tells the program of one loop when the queue is paused and resumed.
type pauseNotes struct {
	report func(paused bool)
	paused bool
}

func (q Queue) newPauseNotes(ctx context.Context) *pauseNotes {
	report, ok := ctx.Value(pauseReport{}).(func(bool))
	if !ok {
		report = func(paused bool) {
			q.Client.GetLogger().Sugar().Infow("the queue was paused or resumed",
				"queue", q.Name, "paused", paused)
		}
	}
	return &pauseNotes{report: report}
}

func (n *pauseNotes) note(paused bool) {
	if paused != n.paused {
		n.paused = paused
		n.report(paused)
	}
}

// awaitResume watches only the pause, so the tasks that gather meanwhile wake nobody.
func (q Queue) awaitResume(ctx context.Context, rev int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return awaitEither(ctx,
		q.Client.Watch(ctx, q.pauseKey(), client.WithRev(rev), client.WithFilterPut()), nil)
}
