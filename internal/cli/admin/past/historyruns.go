package past

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// ForPlanner returns the change without what only a history prints.
func (c Change) ForPlanner() undo.Change {
	return undo.Change{Revision: c.In.Revision, Time: c.In.Time, User: c.In.User, Kv: c.Kv,
		Previous: c.Previous, Deleted: c.Deleted, Mark: c.In.mark}
}

// addToRuns gives a change to the finder of runs.
func (h *history) addToRuns(c Change) intent.Verdict {
	if c.In.Timeline != h.runsTimeline && c.In.Revision <= h.runsRevision {
		h.runs = undo.RunFinder{} // after a restore, the same revisions mean other changes
	}
	h.runsTimeline, h.runsRevision = c.In.Timeline, c.In.Revision
	if c.In.Compacted || !c.In.Time.IsZero() && c.In.Time.Before(h.since.Time) {
		return intent.Verdict{}
	}
	return h.runs.Add(c.ForPlanner())
}

// describeRequest returns the user and the time that the members have recorded for a request.
func (h *history) describeRequest(revision int64, key string, deleted bool) *Revision {
	r := &Revision{Revision: revision, Put: keySpan{Keys: 1, First: []byte(key)}}
	if deleted {
		r.Deleted, r.Put = r.Put, keySpan{}
	}
	h.describe(r)
	return r
}

func (h *history) authorOf(revision int64, key string, deleted bool) string {
	r := h.describeRequest(revision, key, deleted)
	if r.OtherUser {
		return undo.AnotherUser
	}
	return r.User
}

// advise offers the last runs. The command for the deletion is the last line.
func (h *history) advise() {
	h.runs.SeesPuts, h.runs.Author = !h.deletesOnly && !h.noNoise, h.authorOf
	deletions := h.runs.Runs(undo.Deletion, 1)
	if !h.deletesOnly && h.Namespaces == nil && h.noUndo == "" {
		if run, found := h.runs.LastOverwrite(); found && (!h.Exact || h.exists) {
			h.offer(run, "overwrite")
		}
	}
	switch {
	case h.deletion.Began == 0 || h.Exact && h.exists:
	case h.noUndo != "":
		h.Note("%s", h.noUndo)
	case h.deletion.Automatic && !h.Exact:
		h.Note("Kubernetes has deleted these objects by itself, or makes them anew. If one was a " +
			"mistake, give history its key.")
	case h.deletion.Key != "":
		h.offerObject()
	case deletions == nil:
		h.Note("%s", adviceForLeased(h.lastEnding))
	default:
		h.offer(deletions[0], "deletion")
	}
}

// offerObject names the object that a user has deleted last. One call of kubectl may delete many.
func (h *history) offerObject() {
	d := h.deletion
	h.runs.JoinUntimed = true
	for _, run := range h.runs.Runs(undo.Deletion, 1) {
		if run.Release.Name != "" && run.Last >= d.Began {
			flags := fmt.Sprint(" --at rev:", run.First-1, h.pinnedFlags())
			h.Note("The last deletion is a helm uninstall of %s.", words.Shown(run.Release.Name))
			h.Note("To undo the last deletion: %s",
				KubeUndoLine(run.Root, []kube.Key{run.Root.Parse(run.Key)}, flags))
			return
		}
		if run.First < d.Began && run.Revisions.Has(d.Began) {
			h.Note("The last deletion is a part of a run: %s.", h.describeRun(run))
			h.Note("To undo them all: %s", h.commandFor(run))
		}
	}
	h.Note("To undo the last deletion: %s", h.objectAdvice())
}

func (h *history) offer(run undo.Run, noun string) {
	h.offerLarger(run, noun)
	h.Note("The last %s: %s.", noun, h.describeRun(run))
	h.Note("To undo the last %s: %s", noun, h.commandFor(run))
}

// offerLarger names the runs that are more likely the mistake than the last one.
func (h *history) offerLarger(run undo.Run, noun string) {
	h.runs.JoinUntimed = true
	nearby := h.runs.Runs(run.Kind, 1)[0]
	largest, _ := h.runs.Largest(run.Kind) // a program may have gone on after the mistake
	h.runs.JoinUntimed = false
	if largest.Keys > nearby.Keys {
		h.Note("The largest %s: %s.", noun, h.describeRun(largest))
		h.Note("To undo the largest %s: %s", noun, h.commandFor(largest))
	}
	if nearby.Keys > run.Keys {
		h.Note("The last %ss together: %s.", noun, h.describeRun(nearby))
		h.Note("To undo them all: %s", h.commandFor(nearby))
	}
}

func (h *history) describeRun(run undo.Run) string {
	return words.Counted(run.Keys, "key") + " " + h.describeRequests(run)
}

func (h *history) describeRequests(run undo.Run) string {
	// The row of this request shows the recorded time, which is more exact than that of the change.
	first := h.describeRequest(run.First, run.Key, run.Kind == undo.Deletion)
	text := "in " + words.Counted(run.Requests, "request")
	if run.Command != "" && run.Command != changemark.Del {
		text += " of one " + run.Command
	}
	if run.User == undo.AnotherUser {
		text += " by another user"
	} else if run.User != "" {
		text += " by " + words.Shown(run.User)
	}
	text += fmt.Sprint(", from revision ", run.First)
	if began := cmp.Or(first.Time, run.Began); !began.IsZero() {
		text += ", at " + began.UTC().Format(time.DateTime) + " UTC"
	}
	switch {
	case run.Requests == 1 || run.Command != "":
	case run.Began.IsZero():
		text += ". Their times are not known, so check that they are one mistake"
	case run.Kind != undo.Deletion:
		text += ". Other programs may have sent some of them, so check the preview"
	}
	if run.Root != "" {
		text += ". It began with " + words.Shown(strings.TrimPrefix(run.Key, string(run.Root)))
	}
	if run.Owned > 0 {
		text += ". Not counted: " + words.Counted(run.Owned, "key") + " of running programs"
	}
	if run.Cut {
		text += ". Some users of that time are not known, so the mistake may have more requests"
	}
	if run.Partial && run.Command != "" {
		text += ". The members have forgotten its first requests"
	} else if run.Partial {
		text += ". The run may have begun earlier: --limit 0 lists all revisions"
	}
	return text
}

// pinnedFlags are for an undo to a moment, which must not cover changes that the list lacks.
func (h *history) pinnedFlags() string { return h.previewed.Flag() + h.undoFlags }

func (h *history) commandFor(run undo.Run) string {
	flags := h.undoFlags + h.PatternFlags()
	if h.Exact {
		flags = " --exact" + flags
	}
	if h.Namespaces != nil {
		return NamespaceLine(h.Selection.Root(), h.Namespaces,
			fmt.Sprint(" --at rev:", run.First-1, h.previewed.Flag(), flags))
	}
	return frame.RevertLine(h.Prefix, run.Revisions, flags)
}
