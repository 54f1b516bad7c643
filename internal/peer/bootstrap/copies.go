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
	forced := s.Holds.History != nil && s.Holds.History.Kind == history.Forced
	elsewhere := func(m cluster.Member) bool {
		return m.ID == s.ID && !slices.Contains(m.PeerURLs, s.URL)
	}
	return forced && !j.wasGiven(s.URL) && slices.ContainsFunc(s.Members, elsewhere)
}

func (s Sighting) partedFrom(o Sighting) bool {
	a, b := s.Holds.History.Name(), o.Holds.History.Name()
	return s.Cluster != o.Cluster || a != b && a != 0 && b != 0 || s.Holds.Conflicts(o.Holds)
}
