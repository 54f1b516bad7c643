package bootstrap

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// OtherSurvivor returns why a member must leave a recovery to another one, or "". All survivors
// choose the same one, or two commands at once would make two clusters.
func OtherSurvivor(me cluster.Presence, others []Sighting) string {
	best := me
	for _, at := range others {
		if errors.Is(at.Err, cluster.ErrStarting) {
			return fmt.Sprintf("the member at %s still reads its data, which may be newer. Run "+
				"the command again later, or stop that member for good", at.URL)
		}
		if at.Err == nil && at.Cluster == me.Cluster && cmp.Or(compareLogs(best, at.Presence),
			cmp.Compare(at.Name, best.Name), cmp.Compare(at.ID, best.ID)) < 0 {
			best = at.Presence
		}
	}
	switch {
	case compareLogs(me, best) < 0:
		return best.Name + " has newer data. Run the command there"
	case best.ID != me.ID:
		return best.Name + " has the same data, and only one survivor may recover. Run the " +
			"command there, or stop that member for good"
	}
	return ""
}

// compareLogs is raft's order for a vote. A follower can have an acknowledged write in its log, and
// never learn that it may apply it. Release 0.4.0 tells only what it has applied.
func compareLogs(a, b cluster.Presence) int {
	if a.Last.Member == 0 || b.Last.Member == 0 {
		return cmp.Compare(a.Holds.Index, b.Holds.Index)
	}
	return cmp.Or(cmp.Compare(a.Last.Term, b.Last.Term), cmp.Compare(a.Last.Index, b.Last.Index))
}
