package quota

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheLimitOfALoadedIndex(t *testing.T) {
	for name, c := range map[string]struct {
		limits       IndexLimits
		loaded, want int64
		stoppedAt    int64
	}{
		"it fits":                 {limits: IndexLimits{100, 900}, loaded: 99, want: 100},
		"a restart at the limit":  {IndexLimits{100, 900}, 104, 100, 100},
		"at a raised limit":       {IndexLimits{100, 100}, 132, 130, 130},
		"with more memory":        {IndexLimits{200, 900}, 104, 200, 100},
		"the machine has more":    {limits: IndexLimits{100, 900}, loaded: 104, want: 900},
		"the container has not":   {limits: IndexLimits{100, 100}, loaded: 104, want: 130},
		"the machine is unknown":  {limits: IndexLimits{100, 0}, loaded: 104, want: 0},
		"nothing at all is known": {loaded: 104, want: 0},
	} {
		require.Equal(t, c.want, c.limits.For(c.loaded, c.stoppedAt), name)
	}
}

func TestWhenAFullIndexRaisesTheAlarm(t *testing.T) {
	full := Index{100, 100}
	for name, c := range map[string]struct {
		facts []IndexFacts // one for each half of a second
		want  []int        // those that raise it
	}{
		"room, or no limit": {facts: []IndexFacts{{Index: Index{99, 100}}, {Index: Index{99, 0}}}},
		"a learner":         {facts: []IndexFacts{{Index: full, Learner: true}}},
		"beside an etcd":    {facts: []IndexFacts{{Index: full, BesideEtcd: true}}},
		"a lost proposal": {
			[]IndexFacts{{Index: full}, {Index: full}, {Index: full}}, []int{0, 2}},
		"the alarm of another member ends": {
			[]IndexFacts{{Index: full, Alarmed: true}, {Index: full}}, []int{1}},
		"a compaction makes room": {facts: []IndexFacts{{Index: full, Alarmed: true},
			{Index: full, Compacted: 5}, {Index: Index{9, 100}, Compacted: 5, Removed: 5}}},
		"compactions never catch up": {[]IndexFacts{{Index: full, Compacted: 5},
			{Index: full, Compacted: 6}, {Index: full, Compacted: 7, Removed: 5}}, []int{2}},
	} {
		var w IndexWatch
		var got []int
		for i, f := range c.facts {
			if w.Observe(time.Duration(i)*time.Second/2, f) {
				got = append(got, i)
			}
		}
		require.Equal(t, c.want, got, name)
	}
}

func TestTheAlarmEndsWhenTheIndexHasRoom(t *testing.T) {
	var w Watch
	f := Facts{Index: Index{100, 100}, Active: true}
	f.Own, _ = w.Observe(time.Second, f)
	require.True(t, f.Own, "the member would have raised it itself")
	f.Index.Bytes = 80
	_, withdraw := w.Observe(2*Calm, f)
	require.False(t, withdraw)
	f.Index.Bytes = 79
	_, withdraw = w.Observe(3*Calm, f)
	require.True(t, withdraw)
}

func TestASecondFullIndexWaitsForItsOwnCompaction(t *testing.T) {
	var w IndexWatch
	full := Index{100, 100}
	require.True(t, w.Observe(0, IndexFacts{Index: full}))
	require.False(t, w.Observe(time.Minute, IndexFacts{Index: Index{9, 100}}))
	require.False(t, w.Observe(time.Hour, IndexFacts{Index: full, Compacted: 5}))
}
