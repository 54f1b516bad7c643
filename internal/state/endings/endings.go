// Package endings says how keys have ended: deleted or revoked, and by whom, or expired. Only the
// entries of the log tell that, so a member knows it for those that it has applied itself. It is no
// part of the replicated state.
package endings

import (
	"slices"
	"sort"
)

// Cause is why keys have ended. Files and other members get these texts.
type Cause string

// These are the causes.
const (
	Unknown Cause = ""
	Deleted Cause = "deleted"
	Revoked Cause = "revoked"
	Expired Cause = "expired"
	// LeaseEnded is Revoked or Expired: an etcd writes an expiry like a revoke by root.
	LeaseEnded Cause = "lease-ended"
)

// Ending is how one revision has ended its keys.
type Ending struct {
	Cause Cause  `json:"cause"`
	User  string `json:"user,omitempty"` // empty without authentication, and for a member itself
}

// Span says that all deletions in some revisions have one ending. Other writes may lie between.
type Span struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	Ending
}

// Spans are in the order of their revisions.
type Spans []Span

// from returns the spans that do not end before a revision.
func (s Spans) from(revision int64) Spans {
	return s[sort.Search(len(s), func(i int) bool { return s[i].Last >= revision }):]
}

// At returns the ending of a revision. It means nothing unless that revision has deleted keys.
func (s Spans) At(revision int64) Ending {
	s = s.from(revision)
	if len(s) > 0 && s[0].First <= revision {
		return s[0].Ending
	}
	return Ending{}
}

// MaxSpans bounds a List, at about 1.5 MB.
const MaxSpans = 1 << 15

// List has the latest endings. A copy does not change when the original goes on.
type List struct {
	closed Spans
	open   Span // the newest one, which grows
}

// Add notes a revision that has deleted keys. It must get each such revision, in order.
func (l *List) Add(revision int64, e Ending) {
	if l.open.Last > 0 && l.open.Ending == e {
		l.open.Last = revision
		return
	}
	if l.open.Last > 0 {
		l.closed = append(l.closed[max(0, len(l.closed)+2-MaxSpans):], l.open)
	}
	l.open = Span{First: revision, Last: revision, Ending: e}
}

// ForgetBefore removes the spans that end before a revision.
func (l *List) ForgetBefore(revision int64) {
	if len(l.closed) > 0 && l.closed[0].Last < revision {
		l.closed = append(Spans(nil), l.closed.from(revision)...) // a copy frees the rest
	}
}

// At is Spans.At.
func (l List) At(revision int64) Ending {
	if revision >= l.open.First {
		return Spans{l.open}.At(revision)
	}
	return l.closed.At(revision)
}

// Between returns the spans with a revision from first to last.
func (l List) Between(first, last int64) Spans {
	all := l.closed.from(first)
	all = slices.Clone(all[:sort.Search(len(all), func(i int) bool { return all[i].First > last })])
	if l.open.Last >= max(first, 1) && l.open.First <= last {
		all = append(all, l.open)
	}
	return all
}

// Crowded reports whether the list will soon have to forget spans from a revision on.
func (l List) Crowded(revision int64) bool { return len(l.closed.from(revision)) > MaxSpans/4 }
