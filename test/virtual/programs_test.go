package virtual_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

const rulePrograms rule = "the view of the programs is that of the keys, or unknown"

const asideTasks = "viewed" + keylayout.AsideInfix

var errWrongView = errors.New("the view is wrong")

// keepViewingPrograms changes a queue, and asks the members in turn for their view of it.
func (r *run) keepViewingPrograms() (check func()) {
	k := r.c.Cairn(r.c.URLs()...)
	var wrong error
	r.working.Go(func() {
		for n := 0; sleep(r.ctx, 2*time.Second); n++ {
			ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
			_ = setTaskAside(ctx, k, n) // the check holds for each outcome
			if err := checkView(ctx, k); errors.Is(err, errWrongView) {
				wrong = err
			}
			cancel()
		}
	})
	return func() {
		r.note(rulePrograms, wrong)
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
		defer cancel()
		for _, m := range r.c.Members {
			if m.Serves() {
				r.note(rulePrograms, checkView(ctx, r.c.Cairn(m.URL())))
			}
		}
	}
}

// setTaskAside lets the number of tasks rise, and fall back to one.
func setTaskAside(ctx context.Context, k *client.Client, n int) error {
	key := asideTasks + keylayout.TaskID(time.Now())
	ops := []client.Op{client.OpPut(key, "task"), client.OpPut(keylayout.MarkKey("viewed"), "")}
	if n%7 == 0 {
		ops = append(ops, client.OpDelete(asideTasks, client.WithRange(key)))
	}
	_, err := k.Txn(ctx).Then(ops...).Commit()
	return err
}

// checkView compares the view of a member with the keys at its revision.
func checkView(ctx context.Context, k *client.Client) error {
	page, err := inspectpb.NewCoordinationClient(k.ActiveConnection()).
		Overview(ctx, &inspectpb.OverviewRequest{Prefix: []byte("viewed/")})
	if err != nil {
		return err
	}
	if page.Unknown != "" {
		return fmt.Errorf("the view is unknown: %s", page.Unknown)
	}
	keys, err := k.Get(ctx, asideTasks, client.WithPrefix(), client.WithRev(page.Revision))
	if err != nil {
		return err
	}
	var report overview.Report
	err = json.Unmarshal([]byte(page.Report), &report)
	failed := 0
	for _, q := range report.Queues {
		failed += q.Failed
	}
	if err != nil || failed != len(keys.Kvs) {
		return fmt.Errorf("%w: revision %d has %d tasks: %s", errWrongView, page.Revision,
			len(keys.Kvs), page.Report)
	}
	return nil
}
