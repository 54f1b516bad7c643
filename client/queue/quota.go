package queue

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// quotaPause is the time after which a worker tries again a claim that a quota has refused.
const quotaPause = time.Second

type quotaReport struct{}

// WithQuotaReport returns a context for Tasks. Workers have some room beyond a quota. If that is
// used up, too, the loop calls report once with the refusal, and waits for room. With any other
// context, it writes a warning to the log of the client.
func WithQuotaReport(ctx context.Context, report func(refusal error)) context.Context {
	return context.WithValue(ctx, quotaReport{}, report)
}

// quotaNotes tells the program of one loop that a quota refuses its claims.
type quotaNotes struct {
	report  func(refusal error)
	refused bool // since the last task
}

func (q Queue) newQuotaNotes(ctx context.Context) *quotaNotes {
	report, ok := ctx.Value(quotaReport{}).(func(error))
	if !ok {
		report = func(refusal error) {
			q.Client.GetLogger().Sugar().Warnw("the worker waits for room: raise the quota",
				"queue", q.Name, "error", refusal)
		}
	}
	return &quotaNotes{report: report}
}

// pauseAfter takes the outcome of an attempt to get a task. It waits and returns true if a quota
// has refused it.
func (n *quotaNotes) pauseAfter(ctx context.Context, err error) bool {
	refused := retry.IsQuotaExceeded(err)
	if refused && !n.refused {
		n.report(err)
	}
	n.refused = refused
	return refused && clock.Sleep(ctx, quotaPause) == nil
}
