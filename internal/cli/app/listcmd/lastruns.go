package listcmd

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/lastrun"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

// findLastRuns returns the runs of "lock --once-per". A failure shall not hide the holders, so it
// is only a note.
func findLastRuns(
	ctx context.Context, a *frame.Session, c *client.Client, prefix string,
) []overview.Job {
	runs, more, err := lastrun.Find(ctx, c, prefix, time.Now())
	switch {
	case isDenied(err): // etcd cannot search among the keys that a user may read
		a.Note("The last runs of 'lock --once-per' are unknown: %v. Name a prefix that you may read.",
			err)
	case err != nil:
		a.Note("The last runs of 'lock --once-per' are unknown: %v", err)
	case more:
		a.Note("There may be more last runs. Name a longer prefix.")
	}
	return runs
}

// printWithRuns prints the view of the holders, which may be empty, and then the last runs.
func printWithRuns(a *frame.Session, holders frame.View, hasRows bool, runs []overview.Job) error {
	if len(runs) == 0 {
		return a.Print(holders)
	}
	var problems []overview.Problem
	for i := range runs {
		problems = append(problems, runs[i].Problems()...)
	}
	defer noteProblems(a, problems)

	fields := map[string]any{}
	if ofHolders, ok := holders.JSON.(map[string]any); ok {
		fields = ofHolders
	}
	fields["last_runs"] = runs
	if len(problems) > 0 {
		fields["problems"] = problems
	}
	return a.Print(frame.View{JSON: fields, Simple: func(t *frame.Text) {
		if hasRows {
			holders.Simple(t)
			t.Line("")
		}
		printRuns(t, runs)
	}})
}

// printRuns keeps the result at the end of the line, where scripts look for it.
func printRuns(t *frame.Text, runs []overview.Job) {
	var rows frame.Text
	rows.Line("NAME\tLAST RUN\tMACHINE\tTOOK\tRESULT")
	for _, r := range runs {
		took := "-"
		if !r.Ended.IsZero() {
			took = r.Ended.Sub(r.Started).Round(time.Second).String()
		}
		rows.Line("%s\t%s\t%s\t%s\t%s", words.Shown(r.Name), r.Started.UTC().Format(time.RFC3339),
			words.Shown(r.Machine), took, words.Shown(r.Result))
	}
	writeColumns(t, &rows)
}
