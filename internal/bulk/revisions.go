package bulk

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// Span is the revisions from First to Last.
type Span struct {
	First int64
	Last  int64
}

// Revisions is a set of revisions. Its spans ascend, and do not touch each other.
type Revisions []Span

// ParseRevisions reads a text such as "5-9,12".
func ParseRevisions(text string) (set Revisions, _ error) {
	for part := range strings.SplitSeq(text, ",") {
		from, to, isSpan := strings.Cut(strings.TrimPrefix(part, "rev:"), "-")
		if !isSpan {
			to = from
		}
		first, errFirst := strconv.ParseInt(from, 10, 64)
		last, errLast := strconv.ParseInt(to, 10, 64)
		switch {
		case errFirst != nil || errLast != nil:
			return nil, fmt.Errorf("%q is no list of revisions, such as 5-9,12", text)
		case first < 2:
			return nil, fmt.Errorf("%q is too early: the first write has revision 2", part)
		case last < first || first <= set.Last():
			return nil, fmt.Errorf("the revisions of %q must ascend, as in 5-9,12", text)
		}
		set.Add(first, last)
	}
	return set, nil
}

// Add adds a span that is later than all others.
func (r *Revisions) Add(first, last int64) {
	if len(*r) > 0 && first-1 <= r.Last() {
		(*r)[len(*r)-1].Last = last
		return
	}
	*r = append(*r, Span{first, last})
}

// First returns 0 for an empty set.
func (r Revisions) First() int64 {
	if len(r) == 0 {
		return 0
	}
	return r[0].First
}

// Last returns 0 for an empty set.
func (r Revisions) Last() int64 {
	if len(r) == 0 {
		return 0
	}
	return r[len(r)-1].Last
}

// Has reports whether a revision is in the set.
func (r Revisions) Has(revision int64) bool {
	i := sort.Search(len(r), func(i int) bool { return r[i].Last >= revision })
	return i < len(r) && r[i].First <= revision
}

// Covers reports whether the set has each revision of another one.
func (r Revisions) Covers(other Revisions) bool {
	return !slices.ContainsFunc(other, func(span Span) bool {
		i := sort.Search(len(r), func(i int) bool { return r[i].Last >= span.Last })
		return i == len(r) || r[i].First > span.First
	})
}

// Split returns the revisions up to one, and those after it.
func (r Revisions) Split(at int64) (upTo, after Revisions) {
	for _, span := range r {
		if span.First <= at {
			upTo.Add(span.First, min(span.Last, at))
		}
		if span.Last > at {
			after.Add(max(span.First, at+1), span.Last)
		}
	}
	return upTo, after
}

// Union returns the revisions that are in any of some sets.
func Union(sets ...Revisions) (all Revisions) {
	spans := slices.Concat(sets...)
	slices.SortFunc(spans, func(a, b Span) int { return cmp.Compare(a.First, b.First) })
	for _, span := range spans {
		all.Add(span.First, max(span.Last, all.Last()))
	}
	return all
}

func (r Revisions) String() string {
	parts := make([]string, len(r))
	for i, span := range r {
		parts[i] = fmt.Sprint(span.First)
		if span.Last > span.First {
			parts[i] += fmt.Sprint("-", span.Last)
		}
	}
	return strings.Join(parts, ",")
}
