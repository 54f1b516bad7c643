package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

const (
	// silence is the time without an object after which a timeline has no shipper any more.
	silence = 2 * idleEvery
	// revisionGap is more than the revisions that clients may know and the archive does not.
	revisionGap = 1_000_000_000
	// headAttempts bounds the unusable objects at the end of a timeline that a reader skips.
	headAttempts = 8
)

// Timeline is one unbroken piece of one raft log, as it was when it was listed.
type Timeline struct {
	Name  string
	Bases []*Base // the oldest first
	To    Moment  // the newest moment; zero if it is not known
	// End is the first revision of the standbys, if they were promoted.
	End int64
	// NewRevision is far above all revisions in all timelines of the archive.
	NewRevision int64
	// Faults has the objects that the listing could not use.
	Faults []error

	last       uint64   // number of the last log object
	head       header   // of the last usable one
	unfinished []string // bases without "done"
	unusable   []string // bases with a fault in it
}

// Restorable reports whether a Reader can open the timeline.
func (t *Timeline) Restorable() bool { return len(t.Bases) > 0 }

// From returns the oldest moment of a timeline that is Restorable.
func (t *Timeline) From() Moment { return t.Bases[0].Moment }

// names returns the names of the timelines, the oldest first.
func (a *Archive) names(ctx context.Context) (names []string, _ error) {
	items, err := a.Store.List(ctx, "")
	for _, item := range items {
		if IsTimeline(item.Name) {
			names = append(names, item.Name)
		}
	}
	return names, err
}

// numbers returns the names in a folder that are numbers, in ascending order.
func (a *Archive) numbers(ctx context.Context, folder string) (numbers []uint64, _ error) {
	items, err := a.Store.List(ctx, folder)
	for _, item := range items {
		if n, err := strconv.ParseUint(item.Name, 10, 63); err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// lastNumber finds the last log object of a timeline.
func (a *Archive) lastNumber(ctx context.Context, timeline string) (n uint64, ok bool, _ error) {
	folders, err := a.numbers(ctx, timeline+"/log")
	if err != nil {
		return 0, false, err
	}
	for _, f := range slices.Backward(folders) {
		numbers, err := a.numbers(ctx, logFolder(timeline, f*perFolder))
		if err != nil {
			return 0, false, err
		}
		if len(numbers) > 0 {
			return numbers[len(numbers)-1], true, nil
		}
	}
	return 0, false, nil
}

// Timelines lists all timelines, in the order in which they began.
func (a *Archive) Timelines(ctx context.Context) (all []*Timeline, _ error) {
	names, err := a.names(ctx)
	if err != nil {
		return nil, err
	}
	var highest int64
	for _, name := range names {
		t := &Timeline{Name: name}
		// Bases come first: the log that is listed later reaches each of them.
		if err := a.listBases(ctx, t); err != nil {
			return nil, err
		}
		if err := a.readHead(ctx, t); err != nil {
			return nil, err
		}
		if t.To.Index > 0 || len(t.Faults) > 0 { // else only empty folders are left of it
			all, highest = append(all, t), max(highest, t.To.Revision, t.End)
		}
	}
	for _, t := range all {
		t.NewRevision = highest + revisionGap
	}
	return all, nil
}

func (a *Archive) listBases(ctx context.Context, t *Timeline) error {
	items, err := a.Store.List(ctx, t.Name+"/base")
	if err != nil {
		return err
	}
	for _, item := range items {
		if !IsTimeline(item.Name) { // the name of a base has the same form
			continue
		}
		name := t.Name + "/base/" + item.Name
		switch b, err := a.readBase(ctx, name); {
		case errors.Is(err, objects.ErrNotFound):
			t.unfinished = append(t.unfinished, name)
		case isFault(err):
			t.unusable, t.Faults = append(t.unusable, name), append(t.Faults, err)
		case err != nil:
			return err
		default:
			t.Bases = append(t.Bases, b)
		}
	}
	slices.SortStableFunc(t.Bases, func(a, b *Base) int {
		return cmp.Compare(a.Moment.Index, b.Moment.Index)
	})
	return nil
}

func (a *Archive) readHead(ctx context.Context, t *Timeline) error {
	last, found, err := a.lastNumber(ctx, t.Name)
	if err != nil {
		return err
	}
	t.last = last
	for back := uint64(0); found && back <= min(last, headAttempts); back++ {
		o, err := a.readLog(ctx, t.Name, last-back)
		if err == nil {
			t.head, t.To, t.End = o.header, o.newest(), o.End
			break
		}
		if !isFault(err) {
			return err
		}
		t.Faults = append(t.Faults, err)
	}
	for _, b := range t.Bases {
		t.last = max(t.last, b.Log) // so that a reader notices a log that is lost
		if m := b.Moment; cmp.Or(cmp.Compare(m.Index, t.To.Index), m.Time.Compare(t.To.Time)) > 0 {
			t.To = m
		}
	}
	return nil
}

// Choices is Timelines, limited to Only. It returns an error if there is none.
func (a *Archive) Choices(ctx context.Context) ([]*Timeline, error) {
	all, err := a.Timelines(ctx)
	all = slices.DeleteFunc(all, func(t *Timeline) bool { return a.Only != "" && t.Name != a.Only })
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("there is no archive at %s: compare with --archive of the members",
			a.URLOf(a.Only))
	}
	return all, err
}

// Find returns the one timeline that has a state. Its errors say what else the user can ask for.
func (a *Archive) Find(ctx context.Context, at At) (*Timeline, error) {
	all, err := a.Choices(ctx)
	if err != nil {
		return nil, err
	}
	usable := slices.DeleteFunc(slices.Clone(all),
		func(t *Timeline) bool { return !t.Restorable() })
	if len(usable) == 0 {
		return nil, cmp.Or(firstFault(all), fmt.Errorf("%s has no base yet: wait for the leader "+
			"to finish it, or ask \"cairn doctor\"", a.URL))
	}
	newest := slices.MaxFunc(usable, func(a, b *Timeline) int {
		return cmp.Or(a.To.Time.Compare(b.To.Time), cmp.Compare(a.Name, b.Name))
	})
	var found []*Timeline
	for _, t := range usable {
		if t.has(at, newest) {
			found = append(found, t)
		}
	}
	if len(found) == 0 {
		return nil, errors.Join(fmt.Errorf("the archive does not have %v. It has:%s", at,
			a.describe(usable)), firstFault(all))
	}
	if len(found) > 1 {
		return nil, fmt.Errorf("several timelines have %v. Use one of these URLs:%s", at,
			a.describe(found))
	}
	t := found[0]
	if err := a.passedOver(t, all); err != nil && at.compare(t.To) > 0 {
		return nil, fmt.Errorf("%w\nThat timeline may be newer. To do without it, use this URL:%s",
			err, a.describe(found))
	}
	return t, nil
}

// passedOver returns an error if a timeline that cannot be restored may have later writes than t.
func (a *Archive) passedOver(t *Timeline, all []*Timeline) error {
	later := all[slices.Index(all, t)+1:]
	err := firstFault(later)
	for _, l := range later {
		if err == nil && !l.Restorable() && l.To.Time.After(t.To.Time) {
			err = fmt.Errorf("%s goes up to %v, but has no base yet", a.URLOf(l.Name), l.To)
		}
	}
	return err
}

// succeeds reports whether the timeline takes over from one that ends at a moment, as after a gap
// or a restore. That of an emptied cluster does not, nor that of a copy which ran beside it.
func (t *Timeline) succeeds(end Moment) bool {
	return t.From().Revision >= end.Revision && !t.From().Time.Before(end.Time)
}

// has reports whether a user can mean this timeline. newest is the one with the newest moment.
func (t *Timeline) has(at At, newest *Timeline) bool {
	if at == (At{}) { // a copy that began later and has stopped is no candidate
		return t == newest || !newest.succeeds(t.To) &&
			(t.Name < newest.Name || newest.To.Time.Sub(t.To.Time) < silence)
	}
	to := t.To
	if t == newest { // an idle cluster writes seldom
		to.Time = to.Time.Add(silence)
	}
	return at.compare(t.From()) >= 0 && at.compare(to) <= 0
}

func firstFault(all []*Timeline) error {
	for _, t := range slices.Backward(all) {
		if len(t.Faults) > 0 {
			return t.Faults[0]
		}
	}
	return nil
}

func (a *Archive) describe(all []*Timeline) string {
	var b strings.Builder
	for _, t := range all {
		fmt.Fprintf(&b, "\n  %s\n    from %v\n    to   %v, keys: %d", a.URLOf(t.Name), t.From(),
			t.To, t.To.Keys)
	}
	return b.String()
}

// age returns the time since the last object of the timeline was written.
func (t *Timeline) age() time.Duration { return now().Sub(t.head.Written) }
