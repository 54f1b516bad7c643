package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrNoArchive means that a store has no timeline, or not the named one.
var ErrNoArchive = errors.New("there is no archive")

// Choices is Timelines, limited to Only. It returns an error if there is none.
func (a *Archive) Choices(ctx context.Context) ([]*Timeline, error) {
	all, err := a.Timelines(ctx)
	if err != nil {
		return nil, err
	}
	return a.limit(all)
}

func (a *Archive) limit(all []*Timeline) ([]*Timeline, error) {
	all = those(all, func(t *Timeline) bool { return a.Only == "" || t.Name == a.Only })
	if len(all) == 0 {
		return nil, fmt.Errorf("%w at %s: compare with --archive of the members", ErrNoArchive,
			a.URLOf(a.Only))
	}
	return all, nil
}

// Tips returns those of the Choices that "latest" can mean.
func (a *Archive) Tips(all []*Timeline) []*Timeline {
	return those(all, func(t *Timeline) bool { return t.IsTip() || t.Name == a.Only })
}

// Tip returns the one of the Choices that "latest" means. It may have no base.
func (a *Archive) Tip(all []*Timeline) (*Timeline, error) {
	switch tips := a.Tips(all); len(tips) {
	case 0:
		return nil, fmt.Errorf("all timelines are retired. Use one of these URLs:%s",
			a.describe(all))
	case 1:
		return tips[0], nil
	default:
		return nil, a.ask(At{}, tips)
	}
}

// Find returns the one timeline that has a state. Its errors say what else the user can ask for.
func (a *Archive) Find(ctx context.Context, at At) (*Timeline, error) {
	all, err := a.Timelines(ctx)
	if err != nil {
		return nil, err
	}
	return a.Choose(all, at)
}

// Choose is Find for timelines that are listed already.
func (a *Archive) Choose(all []*Timeline, at At) (*Timeline, error) {
	all, err := a.limit(all)
	if err != nil {
		return nil, err
	}
	usable := those(all, (*Timeline).Restorable)
	if len(usable) == 0 {
		return nil, a.whyNoBase(all[len(all)-1])
	}
	if at == (At{}) {
		t, err := a.Tip(all)
		if err == nil && !t.Restorable() {
			return nil, fmt.Errorf("%w\nTo do without its writes, use one of these URLs:%s",
				a.whyNoBase(t), a.describe(usable))
		}
		return t, err
	}
	having := those(usable, func(t *Timeline) bool { return a.has(t, at) })
	if len(having) == 0 {
		having = those(usable, func(t *Timeline) bool { return t.passedOn(at) })
	}
	found := those(having, func(t *Timeline) bool { // each restore counts entries anew
		return at.Entry > 0 || !slices.Contains(having, t.Successor)
	})
	found = those(found, func(t *Timeline) bool {
		// A cluster that outlives its promotion begins anew with the revision that has ended there.
		return !slices.ContainsFunc(found, func(ended *Timeline) bool {
			link, descends := t.head.linkTo(ended.Name)
			return descends && ended.End > 0 && at.Revision == link.Revision
		})
	})
	if len(found) == 0 {
		return nil, a.lacks(at, all)
	}
	if t := found[0]; len(found) == 1 && !at.Time.IsZero() {
		// Another cluster may have run at that time, also if its writes did not reach the store.
		found = those(all, func(o *Timeline) bool {
			began := o.Name[:len(stampLayout)] <= stamp(at.Time)
			return o == t || began && !o.Retired && !t.tookOver(o) && !o.beginsAfter(t, at)
		})
	} else if len(found) == 1 { // what cannot be read may have the state, too
		found = those(all, func(o *Timeline) bool {
			unknown := len(o.Faults) > 0 && (!o.endKnown() || at.compare(o.To) <= 0)
			return o == t || unknown && !o.Retired && !t.tookOver(o) && !o.succeeds(t)
		})
	}
	if len(found) > 1 {
		return nil, a.ask(at, found)
	}
	found[0].onlyInherited = found[0].Retired && a.Only == ""
	return found[0], nil
}

// beginsAfter reports whether a timeline descends from another one, and has no moment as early.
func (t *Timeline) beginsAfter(earlier *Timeline, at At) bool {
	link, descends := t.head.linkTo(earlier.Name)
	return descends && at.Time.Before(link.Time) || t.succeeds(earlier)
}

// has reports whether a user can mean this timeline. For a time behind its end, see Reaches.
func (a *Archive) has(t *Timeline, at At) bool {
	to := t.To
	if t.IsTip() || t.Name == a.Only { // an idle cluster writes seldom
		to.Time = to.Time.Add(silence)
	} else if t.Retired {
		return false
	}
	return t.beginsBy(at) && at.compare(to) <= 0
}

// passedOn reports whether a state may be in the part of a timeline that a live one has inherited.
// That is the live cluster's own past, also if the timeline is retired. Only a replay tells the
// entry of a time, so Open has the last word.
func (t *Timeline) passedOn(at At) bool {
	to := Moment{Index: t.inherited.Index, Revision: t.inherited.Revision, Time: t.To.Time}
	if t.End > 0 { // an idle cluster has not written in the last seconds before its promotion
		to.Time = to.Time.Add(min(max(t.head.Written.Sub(to.Time), 0), silence))
	}
	return to.Index > 0 && t.beginsBy(at) && at.compare(to) <= 0
}

// checkInherited refuses a time that was given up when its timeline was retired.
func (a *Archive) checkInherited(t *Timeline, at At, found Moment) error {
	// Writes of the v2 API, and changes of users, have no revision.
	if !t.onlyInherited || at.Time.IsZero() || found.Index <= t.inherited.Index {
		return nil
	}
	return a.lacks(at, []*Timeline{t})
}

// Reaches reports whether it is certain that the timeline has all writes up to a state.
func (t *Timeline) Reaches(at At) bool {
	to := t.To
	if to.Index > t.head.Last { // the last entries of this moment come with the next object
		to.Revision -= int64(to.Index - t.head.Last)
		to.Index, to.Time = t.head.Last, to.Time.Add(-lateAfter)
	}
	return at.compare(to) <= 0
}

func (a *Archive) whyNoBase(t *Timeline) error {
	return cmp.Or(cmp.Or(t.Faults...), fmt.Errorf("%s has no base yet: wait for the leader to "+
		"finish it, or ask \"cairn doctor\"", a.URLOf(t.Name)))
}

func (a *Archive) lacks(at At, all []*Timeline) error {
	return fmt.Errorf("the archive does not have %v. It has:%s", at, a.describe(all))
}

// ErrFork means that the user has to name a timeline.
var ErrFork = errors.New("several timelines")

func (a *Archive) ask(at At, choices []*Timeline) error {
	return fmt.Errorf("%w have %v. Use one of these URLs, or rule out the others with "+
		"\"cairn archive retire\":%s", ErrFork, at, a.describe(choices))
}

func (a *Archive) describe(all []*Timeline) string {
	var b strings.Builder
	for _, t := range all {
		fmt.Fprintf(&b, "\n  %s", a.URLOf(t.Name))
		if t.Restorable() {
			fmt.Fprintf(&b, "\n    from %v", t.From())
		} else if len(t.Faults) == 0 {
			b.WriteString("\n    has no base yet")
		}
		if t.To.Index > 0 {
			fmt.Fprintf(&b, "\n    to   %v, keys: %d\n    %s", t.To, t.To.Keys, t.Origin())
		}
		if t.End > 0 {
			b.WriteString("; promoted")
		}
		if t.Retired {
			b.WriteString("; retired")
		}
		if len(t.Faults) > 0 {
			fmt.Fprintf(&b, "\n    may be newer: %v", t.Faults[0])
		}
	}
	return b.String()
}
