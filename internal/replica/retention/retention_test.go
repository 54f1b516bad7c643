package retention

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/notes"
)

const step = 500 * time.Millisecond

// member writes one revision in each step, so the number of a revision tells its age.
type member struct {
	Facts
	t           *testing.T
	policy      Policy
	disk        []notes.Revision
	compactions int
}

// live runs the member from a start to a crash. It leads from the time leads on.
func (m *member) live(leads, crash time.Duration) {
	s := New(m.policy, m.disk)
	keep := m.policy.Revisions + int64(m.policy.Period/step)
	for now := step; now <= crash; now += step {
		m.Revision, m.Leads = m.Revision+1, now >= leads
		if rev := s.Observe(now, m.Facts); rev != 0 {
			if !m.Leads || rev <= m.Compacted || m.Revision-rev < keep {
				m.t.Fatalf("a compaction at %d, with %+v", rev, m.Facts)
			}
			m.Compacted, m.compactions = rev, m.compactions+1
		}
		if all, due := s.Save(now); due {
			m.disk = all
		}
	}
	require.LessOrEqual(m.t, len(m.disk), maxSamples+2)
}

func TestCompactionsGoOnAcrossCrashes(t *testing.T) {
	for name, c := range map[string]struct {
		policy Policy
		life   time.Duration
		lives  int
	}{
		"seconds":      {Policy{Period: 10 * time.Second}, 6 * time.Second, 10},
		"a crash loop": {Policy{Period: time.Hour}, 20 * time.Second, 800},
		"hours":        {Policy{Period: 3 * time.Hour}, 50 * time.Minute, 12},
		"revisions":    {Policy{Revisions: 100}, 20 * time.Second, 20},
	} {
		t.Run(name, func(t *testing.T) {
			m := &member{t: t, policy: c.policy}
			for range c.lives {
				m.live(2*time.Second, c.life)
			}
			keep := c.policy.Revisions + int64(c.policy.Period/step)
			require.Less(t, m.Revision-m.Compacted, 2*keep)
		})
	}
}

func TestANewLeaderCompactsAtOnce(t *testing.T) {
	for _, p := range []Policy{{Period: time.Minute}, {Revisions: 120}} {
		m := &member{t: t, policy: p}
		m.live(7*time.Minute, 7*time.Minute)
		require.InDelta(t, m.Revision-120, m.Compacted, 12)
	}
}

func TestCompactionsPause(t *testing.T) {
	for p, want := range map[Policy]int{{Period: time.Minute}: 20, {Revisions: 10}: 4, {}: 0} {
		m := &member{t: t, policy: p}
		m.live(0, 20*time.Minute+time.Second)
		require.Equal(t, want, m.compactions, "%+v", p)
	}
}

func TestALongerPeriodCountsAfterARestart(t *testing.T) {
	m := &member{t: t, policy: Policy{Period: time.Minute}}
	m.live(time.Hour, 5*time.Minute)
	m.policy.Period = 10 * time.Minute
	m.live(0, 10*time.Minute)
	require.Equal(t, 1, m.compactions)
}

func TestSamplesOfALongPeriodAreBounded(t *testing.T) {
	const year = 365 * 24 * time.Hour
	s := New(Policy{Period: year}, nil)
	for now := time.Hour; now < year; now += 3 * time.Hour {
		s.Observe(now, Facts{Revision: int64(now)})
	}
	require.LessOrEqual(t, len(s.samples), maxSamples)
}

func TestARevisionThatComesAgainIsYoung(t *testing.T) {
	s := New(Policy{Period: time.Minute}, []notes.Revision{{Revision: 9, AgeMillis: 60_000}})
	require.Zero(t, s.Observe(step, Facts{Revision: 5, Compacted: 5, Leads: true}))
	require.Zero(t, s.Observe(2*step, Facts{Revision: 9, Compacted: 5, Leads: true}))
}

func TestAFailedCompactionIsRepeated(t *testing.T) {
	s := New(Policy{Period: time.Hour}, []notes.Revision{{Revision: 9, AgeMillis: 3_600_000}})
	f := Facts{Revision: 9, Leads: true}
	require.EqualValues(t, 9, s.Observe(0, f))
	s.Failed()
	require.Zero(t, s.Observe(time.Minute, f))
	require.EqualValues(t, 9, s.Observe(6*time.Minute, f))
	s.Observe(time.Hour, Facts{Revision: 9, Compacted: 9})
	all, due := s.Save(time.Hour)
	require.True(t, due)
	require.Empty(t, all, "an idle member has nothing to store")
}

func TestNoCompactionIsDueAtTheRevisionOfTheLastOne(t *testing.T) {
	s := New(Policy{Revisions: 10}, nil)
	require.Zero(t, s.Observe(0, Facts{Revision: 15, Compacted: 5, Leads: true}))
}

func TestThePausesBetweenSavesGrow(t *testing.T) {
	s := New(Policy{Period: 100 * time.Hour}, nil)
	var saved []int
	for second := 1; second <= 10; second++ {
		if _, due := s.Save(time.Duration(second) * time.Second); due {
			saved = append(saved, second)
		}
	}
	require.Equal(t, []int{1, 2, 4, 8}, saved)
}
