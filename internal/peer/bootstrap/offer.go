package bootstrap

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// SetOffer gives the joiner restored data, with which it would found the cluster. The members of
// the restore take the place of its list: they are the ones that get votes.
func (j *Joiner) SetOffer(o *cluster.Offer) {
	if j.offer = o; o == nil || len(o.Members) == 1 {
		return
	}
	for _, urls := range j.Listed {
		j.Join = append(j.Join, urls...)
	}
	j.Listed, j.Me.Listed = map[string][]string{}, true
	for _, m := range o.Members {
		if m.ID == o.Me {
			m.Name, m.PeerURLs = j.Me.Name, j.Me.PeerURLs
		}
		j.Listed[m.Name] = m.PeerURLs
	}
}

// placeIsFree reports whether the cluster that runs began with the same restore, and nobody knows
// of a start of this member.
func (j *Joiner) placeIsFree(c *Cluster, members []Sighting) bool {
	me := j.offer.Me
	return c.ID == j.offer.Cluster &&
		slices.ContainsFunc(c.Members, func(m cluster.Member) bool { return m.ID == me }) &&
		!slices.ContainsFunc(members, func(s Sighting) bool {
			h := s.Holds.History
			return h != nil && h.Log.Data != j.offer.Data ||
				s.ID == me || slices.Contains(s.Met, me) ||
				slices.Contains(cluster.Published(s.Members), me)
		})
}

// takePlace follows placeIsFree. A follower may be behind, so without a leader all must answer.
func (j *Joiner) takePlace(all []Sighting, led bool) Decision {
	for _, s := range all {
		own := slices.Contains(j.Me.PeerURLs, s.URL)
		switch {
		case s.Err == nil && own && s.ID != j.Me.ID:
			return Decision{Wait: "another process answers at its own peer URL " + s.URL}
		case s.Err != nil && !own && !led:
			return Decision{Wait: "it starts with its restored data when " + s.URL + " answers"}
		}
	}
	return Decision{Restored: true}
}
