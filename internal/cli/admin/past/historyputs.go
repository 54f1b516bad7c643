package past

import (
	"context"
	"errors"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/undo"
)

// With --deleted, the cluster sends no puts. So a transaction that also puts keys looks like a step
// of a loop of deletions, and the undo of that run would reset the keys of another program.

var errPastSpan = errors.New("the read has passed its last revision")

// findPutsInRuns reads the puts only within the runs that advise would name. If that parts one of
// them, any other run may take its place, so it reads the rest, too.
func (h *history) findPutsInRuns(ctx context.Context, c *client.Client) error {
	runs := h.runs.Runs(undo.Deletion, 1)
	h.runs.JoinUntimed = true
	largest, _ := h.runs.Largest(undo.Deletion)
	runs = append(append(runs, largest), h.runs.Runs(undo.Deletion, 1)...)
	h.runs.JoinUntimed = false
	read := map[[2]int64]bool{}
	for _, run := range runs {
		span := [2]int64{run.First, run.Last}
		if run.Requests < 2 || run.Command != "" || read[span] {
			continue
		}
		read[span] = true
		found, err := h.addPuts(ctx, c, run.First, run.Last)
		if found && err == nil {
			_, err = h.addPuts(ctx, c, h.runs.FirstDeletion(), int64(h.previewed))
		}
		if found || err != nil {
			return err
		}
	}
	return nil
}

// addPuts gives the finder the puts of some revisions. It reports whether a deletion had one.
func (h *history) addPuts(
	ctx context.Context, c *client.Client, first, last int64,
) (found bool, _ error) {
	all := &history{Session: h.Session, Selection: h.Selection, quiet: true,
		since: archive.At{Revision: first - 1}}
	all.sink = func(c Change) error {
		if c.In.Revision > last {
			return errPastSpan
		}
		if h.selects(string(c.Kv.Key)) && h.runs.AddPut(c.ForPlanner()) {
			found = true
		}
		return nil
	}
	if err := all.readCluster(ctx, c); !errors.Is(err, errPastSpan) {
		return found, err
	}
	return found, nil
}
