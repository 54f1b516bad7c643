package measure

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
)

// guarded makes an error of a measurement that panics, or that exceeds the limit of the plan.
func (r *Run) guarded(
	ctx context.Context, w row, f func(context.Context) (report.Sample, error),
) (_ report.Sample, err error) {
	if r.Plan.Limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Plan.Limit*time.Duration(max(1, w.parts)))
		defer cancel()
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("measure: %v\n%s", p, debug.Stack())
		}
	}()
	return f(ctx)
}

// giveUp leaves a row out of the later rounds. It also drops the samples, because the rounds
// without a failure would flatter the server.
func (r *Run) giveUp(w row, s *subject, err error) {
	r.Log("%-5s %s has failed: %v", s.Program.Kind, w.work, err)
	r.failed[w.work] = fmt.Errorf("%s: %s: %w\n%s", s.Program.Kind, w.work, err, s.LogTail())
	out := r.rowOf(w)
	out.Etcd, out.Cairn = nil, nil
}
