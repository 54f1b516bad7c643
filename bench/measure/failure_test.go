package measure

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
)

func TestFailedRowsLeaveTheOthers(t *testing.T) {
	r := &Run{Cairn: cairnProgram, Alone: true, Dir: t.TempDir(), Plan: Tiny(), Log: t.Logf,
		Want: func(string) bool { return true }}
	r.Plan.Rounds, r.Plan.Limit = 3, time.Millisecond
	calls := 0
	rep, err := r.do(t.Context(), []*scene{{rows: []row{
		{work: "hangs", measure: func(ctx context.Context, _ *subject) (report.Sample, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}},
		{work: "panics", measure: func(context.Context, *subject) (report.Sample, error) {
			if calls++; calls == 2 {
				panic("in the second round")
			}
			return report.Sample{}, nil
		}},
		{work: "works", measure: memory},
	}}})
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "second round") {
		t.Errorf("the error lacks a failure: %v", err)
	}
	for i, want := range []int{0, 0, 3} {
		if row := rep.Rows[i]; len(row.Cairn) != want {
			t.Errorf("%s has %d samples, not %d", row.Work, len(row.Cairn), want)
		}
	}
}

func TestOutageShowsTheWriterThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := make(chan bool, 1)
		got, err := outageOf(t.Context(), 3, func(context.Context) bool {
			select {
			case silent <- true:
				time.Sleep(2 * time.Second)
			default:
				time.Sleep(time.Second / 4)
			}
			return true
		})
		if err != nil || got[report.Time] != 0.25 || got[report.MaxWrite] != 2 {
			t.Errorf("%v, %v", got, err)
		}
	})
}
