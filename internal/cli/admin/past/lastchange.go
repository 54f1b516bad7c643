package past

import (
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo"
)

// LastDeletion finds the deletion for which `cairn history` would offer an undo, and tells the user
// about it. flags are for the commands that it prints.
func (o *OldKeys) LastDeletion(
	ctx context.Context, c *client.Client, flags string,
) (undo.Run, error) {
	h := &history{Session: o.Session, Selection: o.Selection, archive: o.Archive, kubernetes: true,
		quiet: true, undoFlags: flags}
	h.sink = func(c Change) error {
		if h.has(string(c.Kv.Key)) {
			h.addToRuns(c)
		}
		return nil
	}
	found := func() bool { return h.runs.Runs(undo.Deletion, 1) != nil }
	err := h.readCluster(ctx, c)
	if err == nil && !found() && o.Archive.URL != "" {
		h.gone, h.runs = nil, undo.RunFinder{}
		err = h.searchArchive(ctx, c, found)
	}
	if err != nil {
		return undo.Run{}, err
	}
	if !found() {
		return undo.Run{}, o.noDeletion(h)
	}

	h.runs.SeesPuts, h.runs.Author = true, h.authorOf
	run := h.runs.Runs(undo.Deletion, 1)[0]
	h.offerLarger(run, "deletion")
	h.Say("The last deletion: %s.", h.describeRun(run))
	return run, nil
}

func (o *OldKeys) noDeletion(h *history) error {
	const others = "Keys with a lease do not count. For those, and for overwritten values, give " +
		"--at rev:N, which `cairn history` finds"
	if h.gone == nil {
		return fmt.Errorf("found no deletion of %q. %s", o.Prefix, others)
	}
	return o.WithBackupAdvice(fmt.Errorf("found no deletion of %q after revision %d, and "+
		"compaction has removed the history before it. %s", o.Prefix, h.gone.Oldest, others))
}
