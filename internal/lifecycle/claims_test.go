package lifecycle

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/test/memnet"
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

// Member 2 of three hears a claim at the address of member 3.
func TestWhoseWordCountsAtAListedAddress(t *testing.T) {
	at := func(id cluster.ID, url string) cluster.Member {
		return cluster.Member{ID: id, PeerURLs: []string{url}}
	}
	const own, forced history.ID = 1, 2
	for name, c := range map[string]struct {
		id               cluster.ID
		history          history.ID
		beside           cluster.Member
		alone, witnessed bool // whether it counts without, and with an answer of member 1
	}{
		"the survivor":                      {3, forced, at(8, "z"), true, true},
		"a later member of the own history": {7, own, at(8, "z"), true, true},
		"one that has joined a clone":       {7, forced, at(1, "x"), false, false},
		"one that has joined member 1":      {7, forced, at(1, "a"), true, false},
		"one among strangers":               {7, forced, at(8, "z"), true, false},
	} {
		claim := removalClaim{inPlaceOf: 3, history: own, witnesses: []cluster.ID{2},
			members: []cluster.Member{at(1, "a"), at(2, "b"), at(3, "c")},
			caller: cluster.Presence{ID: c.id, Members: []cluster.Member{at(c.id, "c"), c.beside},
				Holds: history.Position{History: &history.History{ID: c.history}}}}
		require.Equal(t, c.alone, claim.counts(), name)
		claim.witnesses = []cluster.ID{2, 1}
		require.Equal(t, c.witnessed, claim.counts(), name)
	}
}

func TestOnlyTheWitnessOfACloneIsIgnored(t *testing.T) {
	own := ownPlace{urls: map[cluster.ID][]string{1: {"a"}}, history: 1}
	witness := func(inPlaceOf cluster.ID, h history.ID, url string) *cluster.Witness {
		return &cluster.Witness{InPlaceOf: inPlaceOf,
			Holds: &history.Position{History: &history.History{ID: h, Kind: history.Forced}},
			Run:   &cluster.Run{Voters: []cluster.Member{{ID: 1, PeerURLs: []string{url}}}}}
	}
	require.True(t, own.isClonedFor(witness(3, 2, "x")))
	require.False(t, own.isClonedFor(witness(3, 2, "a")), "the survivor, on an older disk")
	require.False(t, own.isClonedFor(witness(3, 1, "x")), "a twin in the own history")
	require.False(t, own.isClonedFor(witness(0, 2, "x")), "the listed member itself")
}

func TestALearnerIsNoWitnessOfAQuorum(t *testing.T) {
	claim := removalClaim{witnesses: []cluster.ID{2, 4},
		members: []cluster.Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4, IsLearner: true}}}
	require.False(t, claim.witnessesAreQuorum())
}

func TestARecoveryOfACloneDoesNotMakeItASurvivor(t *testing.T) {
	pair := func(own, other string) []cluster.Member {
		return []cluster.Member{{ID: 1, PeerURLs: []string{own}},
			{ID: 2, PeerURLs: []string{other}}}
	}
	first := droppedURLs(nil, pair("a", "b"), 1)
	require.Equal(t, []string{"a", "b"}, first)
	require.Equal(t, []string{"a", "b", "y"}, droppedURLs(first, pair("x", "y"), 1))
	require.Equal(t, []string{"a", "b", "c"}, droppedURLs(first, pair("a", "c"), 1))
}

func TestWhenTheAddressOfACallerCounts(t *testing.T) {
	own := []cluster.Member{{ID: 1, PeerURLs: []string{"a"}}, {ID: 2, PeerURLs: []string{"b"}},
		{ID: 3, PeerURLs: []string{"c"}}}
	stranger := cluster.Presence{ID: 7, Members: []cluster.Member{{ID: 7, PeerURLs: []string{"y"}}},
		Holds: history.Position{History: &history.History{ID: 2}}}
	claim := removalClaim{caller: stranger, history: 1, members: own, witnesses: []cluster.ID{2}}
	require.False(t, claim.counts(), "it has no address of this cluster")
	claim.inPlaceOf = 3
	require.True(t, claim.counts(), "it answers at one, under another URL")
	require.False(t, claim.isFromPeer())
	claim.history = 0
	require.True(t, claim.isFromPeer(), "without a history, a member cannot tell")
}

func TestWhoIsAWitnessAgainstAClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const me, claimant, own, other = 1, 2, 7, 8
		claim := removalClaim{inPlaceOf: claimant, history: own}
		serve := func(id, lists cluster.ID, of history.ID) {
			l, err := memnet.Listen("tcp", fmt.Sprint("127.0.0.1:", 10+len(claim.members)))
			require.NoError(t, err)
			presence := cluster.Presence{ID: id, Members: []cluster.Member{{ID: lists}},
				Holds: history.Position{History: &history.History{ID: of}}}
			server := &http.Server{Handler: peer.JoinHandler(
				func(context.Context) (cluster.Presence, error) { return presence, nil }, nil)}
			go func() { _ = server.Serve(l) }()
			t.Cleanup(func() { _ = server.Close() })
			claim.members = append(claim.members,
				cluster.Member{ID: id, PeerURLs: []string{"http://" + l.Addr().String()}})
		}
		serve(me, me, own)
		serve(claimant, me, own)
		serve(3, me, own)
		serve(4, 4, own)    // it has removed this member
		serve(5, me, other) // it has gone on elsewhere
		serve(0, me, own)   // its answer is not that of a member

		others := peer.NewClient(nil, nil, time.Second).Via(memnet.DialContext)
		defer others.Close()
		require.Equal(t, []cluster.ID{me, 3}, claim.findWitnesses(t.Context(), others, me))
	})
}
