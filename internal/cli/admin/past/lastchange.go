package past

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/undo"
)

// Offer is the change that an undo takes if the user has named no moment.
type Offer struct {
	undo.Edit
	// Ambiguous is set if the last run of deletions has other requests. The user may mean that one.
	Ambiguous bool
}

// LastChange finds the change that the console would offer, too, and tells the user about it.
// flags are for the commands that it prints.
func (o *OldKeys) LastChange(ctx context.Context, c *client.Client, flags string) (Offer, error) {
	h := &history{Session: o.Session, Selection: o.Selection, archive: o.Archive, kubernetes: true,
		quiet: true, undoFlags: flags, describe: func(*Revision) {}}
	queues := declared.NewJudge(c)
	isTask := func(kv *client.KeyValue) bool { return queues.IsTask(ctx, kv) }
	h.sink = func(c Change) error {
		if h.has(string(c.Kv.Key)) {
			h.runs.IsTask = isTask // each search has a new finder
			h.addToRuns(c)
		}
		return nil
	}
	found := func() bool {
		if h.runs.Edits(1) != nil {
			return true
		}
		h.runs = undo.RunFinder{} // the next search begins earlier
		return false
	}
	err := o.recent.fill(ctx, c, h)
	if err == nil && o.Archive.URL != "" && !found() {
		h.gone = nil
		err = h.searchArchive(ctx, c, found)
	}
	if err != nil {
		return Offer{}, err
	}

	h.runs.SeesPuts, h.runs.Author, h.runs.WasDeleted = true, h.authorOf, h.wasDeleted
	edits := h.runs.Edits(1)
	edit, ok := undo.Offered(edits)
	if !ok {
		h.NoteV2(ctx, c, o.Prefix)
		return Offer{}, o.noChange(h)
	}
	// The mark of a change that still runs may have revisions whose keys were not read.
	edit.Revisions, _ = edit.Revisions.Split(max(edit.Last, int64(h.previewed)))
	if newest := edits[0]; newest.First != edit.First {
		what := "change, which writes deleted keys again"
		if newest.Leased {
			what = "deletion of keys with a lease, which their owner may have let go"
		}
		h.Note("A newer %s: %s.", what, h.describeRun(newest.Run))
		h.Note("To undo that one: %s", h.commandFor(newest.Run))
	}
	h.offerMarked(edits, edit)
	offer := Offer{Edit: edit, Ambiguous: h.offerDeletions(edit)}
	if edit.OnlyDeletes() {
		h.Say("The last deletion: %s.", h.describeRun(edit.Run))
	} else {
		h.Say("The last change: %s %s.", describeCounts(edit.Counts), h.describeRequests(edit.Run))
	}
	return offer, nil
}

// offerMarked names the last change of one of cairn's commands if a program has written after it.
// offerDeletions names one that deletes keys.
func (h *history) offerMarked(edits []undo.Edit, offered undo.Edit) {
	i := slices.IndexFunc(edits, func(e undo.Edit) bool { return e.Command != "" })
	if i < 0 || edits[i].Last >= offered.First || edits[i].Counts[undo.Deletion] > 0 ||
		offered.Command != "" || offered.OnlyDeletes() {
		return
	}
	e := edits[i]
	h.Note("An earlier change: %s %s.", describeCounts(e.Counts), h.describeRequests(e.Run))
	h.Note("To undo that %s: %s", e.Command, h.commandFor(e.Run))
}

func (h *history) wasDeleted(revision int64, key string) bool {
	return h.describeRequest(revision, key, true).Ending == endings.Deleted
}

// offerDeletions names the runs of deletions that may be the mistake in the place of an edit. It
// reports whether the last of them is another change than the edit.
func (h *history) offerDeletions(edit undo.Edit) (differs bool) {
	last := h.runs.Runs(undo.Deletion, 1)
	if len(last) == 0 {
		return false
	}
	run := last[0]
	h.offerLarger(run, "deletion")
	switch {
	case run.Last < edit.First:
		h.Note("An earlier deletion: %s.", h.describeRun(run))
		h.Note("To undo that one: %s", h.commandFor(run))
	case run.Command != "" && edit.Revisions.Has(run.First): // the deletions of the edit itself
		return false
	case run.First != edit.First || run.Requests != edit.Requests:
		h.Note("All deletions of these seconds: %s.", h.describeRun(run))
		h.Note("To undo those: %s", h.commandFor(run))
	default:
		return false
	}
	return true
}

func describeCounts(counts undo.Counts) string {
	var parts []string
	for kind, verb := range [...]string{
		undo.Deletion: " deleted", undo.Overwrite: " changed", undo.Creation: " added",
	} {
		if counts[kind] > 0 {
			parts = append(parts, words.Counted(counts[kind], "key")+verb)
		}
	}
	return strings.Join(parts, ", ")
}

func (o *OldKeys) noChange(h *history) error {
	const others = "Locks, new tasks and keys with a lease do not count. For those, give " +
		"--at rev:N, which `cairn history` finds"
	if h.gone == nil {
		return fmt.Errorf("found no change of %q. %s", o.Prefix, others)
	}
	return o.WithBackupAdvice(fmt.Errorf("found no change of %q after revision %d, and "+
		"compaction has removed the history before it. %s", o.Prefix, h.gone.Oldest, others))
}
