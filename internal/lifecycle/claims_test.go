package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

func TestWhoseWordEndsAMember(t *testing.T) {
	at := func(id cluster.ID, url string) cluster.Member {
		return cluster.Member{ID: id, PeerURLs: []string{url}}
	}
	const own, forced history.ID = 1, 2
	caller := func(h history.ID, members ...cluster.Member) cluster.Presence {
		return cluster.Presence{ID: members[0].ID, Members: members,
			Holds: history.Position{History: &history.History{ID: h}}}
	}
	for name, c := range map[string]struct {
		caller cluster.Presence
		counts bool
	}{
		"a clone":                           {caller(forced, at(1, "a")), false},
		"a clone that has updated its URL":  {caller(forced, at(1, "x")), false},
		"a member that has joined a clone":  {caller(forced, at(7, "y"), at(1, "x")), false},
		"one that has joined the survivor":  {caller(forced, at(7, "y"), at(1, "a")), true},
		"a later member of the own history": {caller(own, at(7, "y"), at(8, "z")), true},
	} {
		claim := removalClaim{caller: c.caller, history: own,
			members: []cluster.Member{at(1, "a"), at(2, "b"), at(3, "c")}}
		require.Equal(t, c.counts, claim.counts(), name)
		claim.hasQuorum = true
		require.False(t, claim.counts(), name)
	}
}
