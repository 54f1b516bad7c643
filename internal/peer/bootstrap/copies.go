package bootstrap

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

// withoutCopies leaves out the members of a second cluster. A clone keeps the options of
// production, and so it calls production's empty machines. Members at the addresses in the
// joiner's own options always stay: if those disagree, only the operator can choose.
func (j *Joiner) withoutCopies(members []Sighting) []Sighting {
	all := slices.Clone(members)
	members = slices.DeleteFunc(members, func(s Sighting) bool {
		vouches := func(o Sighting) bool { return !o.partedFrom(s) && j.hasKnownAddress(o) }
		return s.isForced() && !slices.ContainsFunc(all, vouches)
	})

	var leaders []Sighting // of the members at those addresses
	for _, s := range members {
		follows := func(o Sighting) bool { return j.wasGiven(o.URL) && !o.partedFrom(s) }
		if s.LeadTerm != 0 && slices.ContainsFunc(members, follows) && !j.isDisplaced(s) {
			leaders = append(leaders, s)
		}
	}
	return slices.DeleteFunc(members, func(s Sighting) bool {
		outranked := len(leaders) > 0 &&
			!slices.ContainsFunc(leaders, func(l Sighting) bool { return !s.partedFrom(l) })
		return outranked && !j.wasGiven(s.URL) || j.isDisplaced(s)
	})
}

// hasKnownAddress reports whether the cluster of a member has an address that the joiner was given,
// or remembers. The survivor of a recovery may be in no list. So the addresses that it has removed
// count, too, but only while it has not moved.
func (j *Joiner) hasKnownAddress(s Sighting) bool {
	urls := []string{s.URL}
	for _, m := range s.Members {
		urls = append(urls, m.PeerURLs...)
	}
	if slices.Contains(s.Dropped, s.URL) {
		urls = append(urls, s.Dropped...)
	}
	return slices.ContainsFunc(urls, j.wasGiven) ||
		cluster.ShareURL(urls, slices.Concat(j.Me.PeerURLs, j.Memory.URLs))
}

// refusalOfCopy says why withoutCopies has left out the only cluster that has answered.
func (j *Joiner) refusalOfCopy(s Sighting) string {
	if j.isDisplaced(s) {
		return s.URL + " is not the address that its cluster lists for it. " +
			`If it is a copy, stop it. If it has moved, run the "member update" in its log`
	}
	return s.URL + " belongs to a forced cluster that has none of this member's addresses. " +
		"If it is a copy, stop it. To join it, start this member with --join " + s.URL
}

func (s Sighting) isForced() bool {
	return s.Holds.History != nil && s.Holds.History.Kind == history.Forced
}

// wasGiven reports whether a URL is in --initial-cluster or --join.
func (j *Joiner) wasGiven(url string) bool {
	for _, urls := range j.Listed {
		if slices.Contains(urls, url) {
			return true
		}
	}
	return slices.Contains(j.Join, url)
}

// isDisplaced reports whether a forced cluster calls from an address that it does not list itself.
func (j *Joiner) isDisplaced(s Sighting) bool {
	elsewhere := func(m cluster.Member) bool {
		return m.ID == s.ID && !slices.Contains(m.PeerURLs, s.URL)
	}
	return s.isForced() && !j.wasGiven(s.URL) && slices.ContainsFunc(s.Members, elsewhere)
}

func (s Sighting) partedFrom(o Sighting) bool {
	a, b := s.Holds.History.Name(), o.Holds.History.Name()
	return s.Cluster != o.Cluster || a != b && a != 0 && b != 0 || s.Holds.Conflicts(o.Holds)
}
