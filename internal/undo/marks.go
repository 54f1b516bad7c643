package undo

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// Mark says that a sender has made some revisions as one change. A nil Mark stands for a revision
// about which nobody has said so.
type Mark struct {
	First     int64     // its first revision, which names the change
	Revisions Revisions // all that the source knows, also those that have changed other keys
	Command   string    // such as changemark.Apply
	User      string    // may be AnotherUser
}

// NewMark takes ascending revisions.
func NewMark(first int64, revisions []int64, command, user string) *Mark {
	return &Mark{First: first, Revisions: setOf(revisions), Command: command, User: user}
}

// marksOf returns the marks of a page by their revisions.
func marksOf(page *inspectpb.ChangesPage) map[int64]*Mark {
	byRevision := map[int64]*Mark{}
	for _, m := range page.Marks {
		mark := NewMark(m.First, m.Revisions, m.Command, m.User)
		if m.OtherUser {
			mark.User = AnotherUser
		}
		for _, revision := range m.Revisions {
			byRevision[revision] = mark
		}
	}
	return byRevision
}

// Partial reports whether the members have forgotten the first revisions of the change.
func (m *Mark) Partial() bool { return m.Revisions.First() > m.First }

// standsAlone reports whether a change must not join a run. A del is one request, and a loop of a
// script may send many.
func (m *Mark) standsAlone() bool { return m != nil && MayGoOn(m.Command) }

// MayGoOn reports whether a change of a command may get further requests. No request says that it
// is the last one, so only a del is surely complete.
func MayGoOn(command string) bool { return command != "" && command != changemark.Del }

// WholeChanges adds to some revisions the rest of each marked change of which they have a part, up
// to the revision until. It also returns these marks. changes must give those of the selected keys
// from the first named revision on.
func WholeChanges(
	named Revisions, until int64, changes func(each func(Change) error) error,
) (whole Revisions, met []*Mark, _ error) {
	marks := map[int64]*Mark{}
	err := changes(func(c Change) error {
		// The span of a run has other revisions, too, if an undo would ignore their changes.
		ignored := c.changesNothing() || cmp.Or(roleOf(c.Kv), roleOf(c.Previous)) != ""
		if c.Mark != nil && named.Has(c.Revision) && !ignored {
			marks[c.Mark.First] = c.Mark
		}
		return nil
	})
	if err != nil && !errors.Is(err, ErrIncomplete) { // the plan says what is missing
		return nil, nil, err
	}
	sets := []Revisions{named}
	for _, first := range slices.Sorted(maps.Keys(marks)) {
		taken, _ := marks[first].Revisions.Split(until)
		sets, met = append(sets, taken), append(met, marks[first])
	}
	return bulk.Union(sets...), met, nil
}
