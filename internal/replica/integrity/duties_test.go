package integrity

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// These tests are about when a member asks the others, and for what.

var eachMinute = Config{CompareEvery: time.Minute}

func TestWhoAsksNobody(t *testing.T) {
	follower, starting := newRig(t, eachMinute), newRig(t, eachMinute).withEtcd()
	starting.me.Open = false
	for _, r := range []*rig{follower, starting} {
		r.CompareRegularly(2*time.Hour, false)
		require.Empty(t, r.settle(2*time.Hour))
	}

	withoutChecks := newRig(t, Config{})
	withoutChecks.putAndCompact()
	require.Empty(t, withoutChecks.leadFor(0, 2*time.Hour))
}

func TestTheLightCheckKeepsItsPace(t *testing.T) {
	r := newRig(t, eachMinute)
	require.Equal(t, map[poll.QuestionKind]int{poll.AskDigest: 5}, r.leadFor(0, 5*time.Minute))
}

func TestALeaderCountsMissesAfterItsOwnStart(t *testing.T) {
	r := newRig(t, eachMinute)
	r.startDone, r.alter = true, memberThreeIsDown
	r.leadFor(0, maxMisses*time.Minute)
	require.Equal(t, &Incomparable{Members: []cluster.ID{3}}, r.Incomparable())
}

func TestTheHashOfACompactionIsComparedUntilAllHaveAnswered(t *testing.T) {
	r := newRig(t, eachMinute)
	r.putAndCompact()
	r.alter = memberThreeIsDown
	require.Equal(t, 3, r.leadFor(0, 3*time.Minute)[poll.AskHash])
	r.alter = func(*poll.Reply) {}
	require.Equal(t, 1, r.leadFor(4*time.Minute, 9*time.Minute)[poll.AskHash])
}

func TestACompactionCostsAHashOnlyBesideAnEtcd(t *testing.T) {
	for etcd, hashes := range map[bool]int{false: 0, true: 1} {
		r := newRig(t, eachMinute)
		if etcd {
			r.withEtcd()
		}
		r.putAndCompact()
		r.putAndCompact()
		require.Equal(t, hashes, r.leadFor(0, 5*time.Minute)[poll.AskHash], etcd)
	}
}

func TestDigestsAreComparedAgainForAMemberThatHasStartedLater(t *testing.T) {
	for name, c := range map[string]struct {
		alter  func(*poll.Reply)
		rounds int
	}{
		"again and again": {func(*poll.Reply) {}, compareTries},
		"with an error":   {func(a *poll.Reply) { a.Err = io.EOF }, 1},
	} {
		r, rounds := newRig(t, eachMinute), 0
		r.alter = func(a *poll.Reply) {
			rounds++
			require.Less(t, rounds, 100, name)
			a.Digest.Since = a.Since + 1
			c.alter(a)
		}
		r.compareDigests(0, compareTries, func(time.Duration, digestResult) {})
		require.Equal(t, c.rounds, r.settle(0)[poll.AskDigest], name)
	}
}

func TestAnEtcdIsProbedOnceForEachPauseOfTheWrites(t *testing.T) {
	r := newRig(t, eachMinute)
	probes := func() int {
		r.probeEtcds(0, func() {})
		return r.settle(0)[poll.AskReached]
	}
	r.put()
	require.Zero(t, probes()+probes(), "no member is an etcd")

	r.me.Peers[0] = roster.Peer{ID: 2, Etcd: true}
	r.put()
	require.Equal(t, []int{0, 1, 0}, []int{probes(), probes(), probes()})
	require.False(t, r.deep.urgent, "it lacks the next revision")

	// It has the next revision, but so has this member by then.
	r.alter = func(a *poll.Reply) {
		require.Equal(t, r.me.View.KV.Rev()+1, a.Rev)
		a.Err = nil
		r.put()
	}
	r.put()
	require.Equal(t, []int{0, 1}, []int{probes(), probes()})
	require.False(t, r.deep.urgent)

	r.alter = func(a *poll.Reply) { a.Err = nil }
	require.Equal(t, []int{0, 1}, []int{probes(), probes()})
	require.True(t, r.deep.urgent, "this member lacks a write")
	r.raise(2) // an entry without a revision
	require.Zero(t, probes(), "one doubt for each revision")
}

func TestOnlyAnEtcdCanDecideATieOfDigests(t *testing.T) {
	for _, etcd := range []bool{false, true} {
		r := newRig(t, eachMinute)
		if etcd {
			r.withEtcd().me.View = withLearner(t, 1, true) // only a guest acts on a tie there
		}
		r.alter = func(a *poll.Reply) {
			a.Digest.Tables++
			if a.Kind == poll.AskDigest {
				memberThreeIsDown(a)
			}
		}
		var result verdict
		r.compareState(0, func(_ time.Duration, _ poll.Reply, v verdict) { result = v })
		require.Equal(t, etcd, r.settle(0)[poll.AskHash] > 0)
		require.True(t, result.unclear, "equal hashes do not end the tie")

		r.followTie(result)
		require.Equal(t, etcd, r.deep.urgent)
	}
}

func TestHashesAreComparedAgainOnlyIfTheyProveNothing(t *testing.T) {
	for name, c := range map[string]struct {
		written bool
		err     error
		rounds  int
	}{
		"the hash etcd":            {true, nil, 1},
		"at the start's revision":  {false, nil, 2},
		"the member is always off": {true, io.EOF, compareTries},
	} {
		r := newRig(t, eachMinute)
		if c.written {
			r.put()
		}
		r.alter = func(a *poll.Reply) {
			if a.To == 2 {
				a.Newest, a.Err = poll.Higher, c.err
				r.put()
			}
		}
		r.comparePresentData(0, presentTry{left: compareTries},
			func(time.Duration, poll.Reply, verdict) {})
		require.Equal(t, c.rounds, r.settle(0)[poll.AskHash], name)
	}
}

func TestWhichVerdictEndsTheComparisonAtTheStart(t *testing.T) {
	own := poll.Reply{Question: poll.Question{Kind: poll.AskHash}}
	for _, v := range []verdict{{complete: true}, {shared: true}, {}} {
		r := newRig(t, eachMinute)
		r.concludeStart(own, v)
		require.Equal(t, v.complete || v.shared, r.startDone, "%+v", v)
	}

	r := newRig(t, eachMinute).withEtcd()
	r.concludeStart(own, verdict{corrupt: []cluster.ID{2}})
	require.True(t, r.postponed, "a missing member cannot change that another one differs")
}
