package past

import (
	"context"
	"errors"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/undo"
)

// This file reads a history from its end, so that a list takes time by its own length.

const (
	// adviceRevisions are searched for a mistake, because a program may have gone on after it.
	adviceRevisions = 1000
	// adviceBytes takes its place where the values are large.
	adviceBytes = 4 << 20
	// maxTailBytes bounds the changes in memory. Beyond it, the whole history is read as a stream.
	maxTailBytes   = 32 << 20
	changeOverhead = 640 // bytes of memory
	maxGrowth      = 8   // from one window to the next
)

var (
	errReadAll = errors.New("the newest changes are too large, or do not tell enough")
	errDense   = errors.New("the window has more revisions than needed")
)

// tail is the newest changes of a history. It grows backwards, by one window after the other.
type tail struct {
	// read gives the changes from one revision to another, the oldest first.
	read  func(first, last int64, each func(Change) error) error
	shows func(Change) bool // whether the list has a line for the change
	floor int64             // the history begins after this revision
	after int64             // changes has all after this revision
	width int64             // of the next window
	gone  *archive.GoneError
	// nearsDense is set when a window has had too many changes. Later ones do not grow.
	nearsDense bool

	changes   []Change
	revisions int // that the list could show
	bytes     int
}

func (t *tail) isWhole() bool { return t.after <= t.floor }

// grow adds one window, or learns that it has to be smaller. want is the number of revisions that
// the tail should have in the end.
func (t *tail) grow(want int) error {
	var window []Change
	var counted int64
	first, revisions, bytes := max(t.floor, t.after-t.width)+1, 0, 0
	err := t.read(first, t.after, func(c Change) error {
		if c.In.Revision != counted && t.shows(c) {
			counted, revisions = c.In.Revision, revisions+1
		}
		window = append(window, c)
		bytes += c.size()
		switch {
		case t.bytes+bytes > maxTailBytes:
			return errReadAll
		case revisions > want:
			return errDense
		}
		return nil
	})
	gone, isGone := errors.AsType[*archive.GoneError](err)
	switch {
	case isGone && gone.Oldest >= first:
		t.gone, t.floor = gone, gone.Oldest
		return nil
	case errors.Is(err, errDense):
		t.width, t.nearsDense = (t.after-first+1)/2, true
		return nil
	case err != nil:
		return err
	}
	t.changes, t.after = slices.Concat(window, t.changes), first-1
	t.revisions, t.bytes = t.revisions+revisions, t.bytes+bytes
	if !t.nearsDense { // the next window should bring the rest, if the changes stay as dense
		factor := min(maxGrowth, 1.1*float64(want-t.revisions)/float64(max(revisions, 1)))
		t.width = int64(min(float64(t.width)*max(factor, 0)+1, float64(t.after)))
	}
	return nil
}

// readNewest gives the sink the changes that the list and its advice need. If it is not done, the
// sink has got nothing, and the caller reads the whole history.
func (h *history) readNewest(
	ctx context.Context, past *pastClient, progress *frame.Progress, after, to int64,
) (done bool, _ error) {
	if int64(h.limit) >= to-after {
		return false, nil
	}
	t := &tail{floor: after, after: to, width: int64(h.limit) + 1}
	t.read = func(first, last int64, each func(Change) error) error {
		q := &inspectpb.ChangesRequest{From: first, To: last, Previous: true,
			Deletions: h.deletesOnly && !h.kubernetes}
		return past.changes(ctx, h.get(), q, progress, func(c Change) error {
			if !h.selects(string(c.Kv.Key)) {
				return nil
			}
			return each(c)
		})
	}
	t.shows = func(c Change) bool { return c.Deleted || !h.deletesOnly }
	err := t.fill(h.limit, !h.WantsJSON())
	if errors.Is(err, errReadAll) || errors.Is(err, errNoPast) {
		return false, nil
	}
	if err != nil {
		return true, err
	}
	h.unread = !t.isWhole()
	if t.gone != nil && !h.unread {
		h.noteGone(t.gone)
	}
	for _, c := range t.changes {
		if err := h.sink(c); err != nil {
			return true, err
		}
	}
	return true, nil
}

// fill reads more than limit revisions, if there are so many. For advice, it reads on until the
// mistakes that it would name are whole.
func (t *tail) fill(limit int, advises bool) error {
	want := limit + 1
	if advises {
		want = max(want, adviceRevisions)
	}
	for {
		for !t.isWhole() &&
			(t.revisions <= limit || (t.revisions < want && t.bytes < adviceBytes)) {
			if err := t.grow(want); err != nil {
				return err
			}
		}
		if t.isWhole() {
			return nil
		}
		if more, err := t.needsMore(advises); !more {
			return err
		}
		limit, t.nearsDense = 4*t.revisions, false
		want, t.width = 2*limit, max(t.width, int64(limit))
	}
}

// needsMore reports whether older changes could alter what is said about these.
func (t *tail) needsMore(advises bool) (bool, error) {
	runs := undo.RunFinder{JoinUntimed: true}
	for _, c := range t.changes {
		if isObject := runs.Add(c.ForPlanner()).Root != ""; isObject {
			return false, errReadAll // its deletion may have begun at any time, with its owner's
		}
	}
	first := t.changes[0].In
	return advises && (runs.MayBeginEarlier(undo.Deletion, first.Revision, first.Time) ||
		runs.MayBeginEarlier(undo.Overwrite, first.Revision, first.Time)), nil
}
