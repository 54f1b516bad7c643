package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	ms    = time.Millisecond
	never = time.Hour
)

// member feeds a tracker, and keeps the worst of its verdicts.
type member struct {
	*Tracker
	Facts
	now   time.Duration
	last  Verdict
	worst Verdict
}

func newMember(leads bool) *member {
	m := &member{Facts: Facts{Leads: leads, Voters: 3}, Tracker: New(Config{Tick: 100 * ms,
		ElectionTimeout: time.Second, RequestTimeout: 7 * time.Second})}
	m.run(time.Second)
	return m
}

func (m *member) run(d time.Duration) {
	for end := m.now + d; ; m.now += min(10*ms, end-m.now) {
		v := m.Observe(m.now, &m.Facts)
		m.last = v
		m.worst.Cause = max(m.worst.Cause, v.Cause)
		m.worst.Slow = m.worst.Slow || v.Slow
		m.worst.MustNotLead = m.worst.MustNotLead || v.MustNotLead
		m.worst.HandOver = m.worst.HandOver || v.HandOver
		if m.now == end {
			return
		}
	}
}

// write stores and applies an entry. The quorum needs the time quorum, and this member own.
func (m *member) write(quorum, own time.Duration) {
	m.WriteBegan(m.now, m.Commit+1)
	m.run(min(quorum, own))
	m.Commit++
	m.run(own - min(quorum, own))
	m.WriteEnded(m.now)
	m.Applied++
	m.run(0)
}

func verdict(cause wire.Cause, slow bool) wire.Verdict {
	return wire.Verdict{Health: wire.Health{Cause: cause}, Slow: slow}
}

func TestTheLogIsComparedWithTheQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		leads       bool
		quorum, own time.Duration
		want        Verdict // of the writes after the first one
	}{
		"quick":                  {true, ms, 2 * ms, Verdict{}},
		"all are slow":           {true, 1200 * ms, 1200 * ms, Verdict{}},
		"all are slow, and busy": {true, 1200 * ms, 2400 * ms, Verdict{}},
		"a little slower":        {true, ms, 70 * ms, Verdict{}},
		"a slow leader": {true, ms, 200 * ms,
			Verdict{Verdict: verdict(0, true), HandOver: true}},
		"a slow follower":      {false, ms, 200 * ms, Verdict{Verdict: verdict(0, true)}},
		"a very slow follower": {false, ms, 1200 * ms, Verdict{Verdict: verdict(0, true)}},
		"too slow for any client": {false, ms, 8000 * ms,
			Verdict{Verdict: verdict(wire.CauseBehind, true)}},
		"a very slow leader": {true, ms, 1200 * ms,
			Verdict{Verdict: verdict(wire.CauseLateLog, true), MustNotLead: true, HandOver: true}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(c.leads)
			m.write(c.quorum, c.own)
			m.worst = Verdict{}
			for range 10 {
				m.write(c.quorum, c.own)
			}
			require.Equal(t, c.want, m.worst)
			m.write(ms, ms)
			m.run(3 * time.Second)
			require.Zero(t, m.last, "after a quick write")
		})
	}
}

func TestALogThatHangsGoesThroughTheStages(t *testing.T) {
	m := newMember(false)
	m.WriteBegan(m.now, 1)
	m.Commit = 1
	for _, step := range []struct {
		after       time.Duration
		stage       wire.Stage
		mustNotLead bool
	}{
		{490 * ms, wire.StageWell, false},
		{10 * ms, wire.StageSick, false},
		{500 * ms, wire.StageLasting, true},
	} {
		m.run(step.after)
		require.Equal(t, step.stage, m.last.Stage)
		require.Equal(t, step.mustNotLead, m.last.MustNotLead)
	}
	m.WriteEnded(m.now)
	m.Applied = 1
	m.run(0)
	require.Zero(t, m.last)
}

func TestAWriteWithoutEntriesOnlyAsksForAComparison(t *testing.T) {
	for usual, after := range map[time.Duration]time.Duration{ms: 500 * ms, 1000 * ms: 2000 * ms} {
		m := newMember(true)
		m.write(usual, usual)
		m.Writing = true
		m.run(after - 10*ms)
		require.Zero(t, m.last)
		m.run(time.Minute)
		require.Equal(t, Verdict{Compare: true}, m.last)
	}
}

func TestAPauseOfTheProcessIsNoDelay(t *testing.T) {
	m := newMember(true)
	m.WriteBegan(m.now, 1)
	m.Commit, m.Reports = 1, []Report{{Applied: 1}}
	m.run(0)
	m.now += time.Minute
	m.run(100 * ms)
	require.Zero(t, m.worst)
}

func TestSlowness(t *testing.T) {
	// Each letter is one step: S is a slow write, q a quick one, and a dot a pause. A slow write or
	// a pause takes 200 ms.
	for steps, handsOver := range map[string]bool{
		"SSS":          true,
		"SS":           false,
		"S..S..S":      true,  // few requests
		"SqqSqSqq":     true,  // a throttled disk is quick after each pause
		"S.qS.qS.qS":   false, // single slow writes
		"Sq...Sq...Sq": false, // each burst begins with a slow write
	} {
		m := newMember(true)
		for _, step := range steps {
			switch step {
			case 'S':
				m.write(ms, 200*ms)
			case 'q':
				m.write(ms, ms)
			default:
				m.run(200 * ms)
			}
		}
		require.Equal(t, handsOver, m.worst.HandOver, steps)
	}
}

func TestApplyingIsComparedWithTheOtherVoters(t *testing.T) {
	behind := Verdict{Verdict: verdict(wire.CauseBehind, false)}
	handsOver := Verdict{Verdict: behind.Verdict, HandOver: true}
	for name, c := range map[string]struct {
		leads       bool
		others, own time.Duration // until the entry is applied
		want        Verdict
	}{
		"a short stall":           {true, 1000 * ms, 3900 * ms, Verdict{}},
		"the leader hangs":        {true, 1000 * ms, 4100 * ms, handsOver},
		"a follower hangs":        {false, 1000 * ms, 4100 * ms, behind},
		"a large entry":           {true, 3000 * ms, 6500 * ms, Verdict{}},
		"all hang, or are etcds":  {true, never, 7100 * ms, behind},
		"an etcd may be slow too": {true, never, 6900 * ms, Verdict{}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(c.leads)
			m.Commit = 1
			if m.run(min(c.others, c.own)); c.others < c.own {
				m.Reports = []Report{{}, {Applied: 1}}
				m.run(c.own - c.others)
			}
			require.Equal(t, c.want, m.worst)
			m.Applied = 1
			m.run(0)
			require.Zero(t, m.last)
		})
	}
}

func TestAFollowerIsBehindUntilItHasCaughtUp(t *testing.T) {
	m := newMember(false)
	m.Commit, m.Reports = 10, []Report{{Applied: 20}}
	m.run(4 * time.Second)
	m.Commit, m.Applied = 20, 10
	m.run(time.Second)
	require.Equal(t, wire.CauseBehind, m.last.Cause)
	m.Commit, m.Applied = 21, 20
	m.run(0)
	require.Zero(t, m.last)
}

// commits commits an entry each 10 ms. Another voter reports each one at once, if there is one.
func (m *member) commits(d time.Duration, reported bool) {
	for end := m.now + d; m.now < end; m.run(10 * ms) {
		if m.Commit++; reported {
			m.Reports = []Report{{Applied: m.Commit}}
		}
	}
}

// A slow database stalls, applies some entries just in time, and stalls again.
func TestALittleProgressGivesWaitingEntriesNoMoreTime(t *testing.T) {
	limits := map[bool]time.Duration{true: 3 * time.Second, false: 7 * time.Second}
	for reported, limit := range limits {
		m := newMember(true)
		m.commits(limit-100*ms, reported)
		m.Applied = 50 // the next entry was committed 0.5 s after the first one
		m.commits(500*ms, reported)
		require.Zero(t, m.worst)
		m.commits(300*ms, reported)
		require.Equal(t, wire.CauseBehind, m.last.Cause)
		require.Equal(t, reported, m.worst.HandOver)
	}
}

func TestAMemberThatIsAlwaysALittleLateIsWell(t *testing.T) {
	m := newMember(true)
	m.commits(2*time.Second, true)
	for range 200 {
		m.Applied += 50
		m.commits(500*ms, true)
	}
	require.Zero(t, m.worst)
}

func TestALongHangNeedsLittleMemory(t *testing.T) {
	m := newMember(false)
	m.commits(10*time.Minute, true)
	require.Less(t, cap(m.apply.races), 100)
}

// lagging commits an entry each 10 ms for a minute. This member and another voter each apply it
// after their lag. The voter reports each second, and each 0.2 s to a sick member.
func (m *member) lagging(own, others time.Duration) (changes int) {
	for passed := time.Duration(0); passed < time.Minute; passed += 10 * ms {
		upTo := func(lag time.Duration) uint64 { return uint64(max(0, passed-lag) / (10 * ms)) }
		sick := m.last.Sick()
		m.Commit, m.Applied = upTo(0), upTo(own)
		if passed%time.Second == 0 || sick && passed%(200*ms) == 0 {
			m.Reports = []Report{{Applied: upTo(others)}}
		}
		if m.run(10 * ms); m.last.Sick() != sick {
			changes++
		}
	}
	return changes
}

func TestASteadyLagNearTheLimitGivesASteadyVerdict(t *testing.T) {
	require.Equal(t, 1, newMember(true).lagging(3500*ms, 0))
}

func TestAHungLeaderHandsOverToAVoterThatLags(t *testing.T) {
	m := newMember(true)
	m.lagging(never, 8*time.Second)
	require.True(t, m.worst.HandOver)
}

func TestEntriesBehindALargeOneGetItsTime(t *testing.T) {
	m := newMember(true)
	m.commits(2500*ms, false)
	m.commits(3600*ms, true)
	for m.Applied+50 < m.Commit {
		m.Applied += 50
		m.commits(10*ms, true)
	}
	require.Zero(t, m.worst)
}

func TestOneVoterThatGetsOnIsEnough(t *testing.T) {
	m := newMember(true)
	m.Commit, m.Reports = 1, []Report{{Applied: 1}, {}}
	m.run(3 * time.Second)
	require.True(t, m.last.HandOver)
}

// Under load, the newest entry is always too new for a report.
func TestABusyLeaderHandsOverThoughReportsAreOld(t *testing.T) {
	m := newMember(true)
	m.Reports = []Report{{Applied: 1}}
	m.commits(3100*ms, false)
	require.True(t, m.worst.HandOver)
}

// A member applies only what its own log has stored, and all logs are slow here.
func TestSlowLogsGiveMoreTimeToApply(t *testing.T) {
	m := newMember(false)
	m.WriteBegan(m.now, 1)
	m.run(2 * time.Second)
	m.Commit, m.Reports = 1, []Report{{Applied: 1}}
	m.run(3900 * ms)
	require.Zero(t, m.worst)
}

func TestABacklogSendsOnlyAFollowersClientsAway(t *testing.T) {
	for leads, want := range map[bool]wire.Cause{false: wire.CauseBehind, true: 0} {
		m := newMember(leads)
		m.Backlog = true
		m.run(3100 * ms)
		require.Equal(t, want, m.last.Cause)
	}
}

func TestAFailedHandOverIsRepeatedAfterAPause(t *testing.T) {
	m := newMember(true)
	m.Commit, m.Reports = 1, []Report{{Applied: 1}}
	m.run(3 * time.Second)
	require.True(t, m.worst.HandOver)
	m.worst = Verdict{}
	m.run(2900 * ms)
	require.False(t, m.worst.HandOver)
	m.run(100 * ms)
	require.True(t, m.worst.HandOver)
}

func TestOnlyNewReportsShowABetterPlace(t *testing.T) {
	m := newMember(false)
	m.NoQuorum = true
	old := Report{At: m.now - ms, Serves: true}
	for want, reports := range map[wire.Elsewhere][]Report{
		wire.ElsewhereUnknown: {old},
		wire.ElsewhereNo:      {old, {At: m.now}},
		wire.ElsewhereYes:     {{At: m.now}, {At: m.now, Serves: true}},
	} {
		m.Reports = reports
		m.run(0)
		require.Equal(t, want, m.last.Elsewhere)
	}
}

func TestAMinorityCannotKnowThatAllAreOut(t *testing.T) {
	m := newMember(false)
	m.NoQuorum, m.Voters, m.Reports = true, 5, []Report{{At: m.now}}
	m.run(0)
	require.Equal(t, wire.ElsewhereUnknown, m.last.Elsewhere)
	m.Reports = append(m.Reports, Report{At: m.now})
	m.run(0)
	require.Equal(t, wire.ElsewhereNo, m.last.Elsewhere)
}
