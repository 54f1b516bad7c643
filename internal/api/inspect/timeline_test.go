package inspect

import (
	"encoding/json"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/survey"
)

func TestTheFirstCallGetsTheLastHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(apitest.NewMember(t))
		s.cfg.Report = func() *survey.Report { return &survey.Report{} }
		s.cfg.Latencies, s.cfg.Size = latency.NewSet(), func() int64 { return 4096 }
		go s.Run(t.Context().Done())
		time.Sleep(time.Hour + 5*time.Minute + timelineStep/2)
		for range 30 {
			s.cfg.Latencies.Writes.Add(4 * time.Millisecond)
		}
		s.cfg.Latencies.Reads.Add(100 * time.Microsecond)
		s.cfg.Latencies.Syncs.Add(time.Second)
		time.Sleep(2 * timelineStep)

		r, err := s.Cluster(t.Context(), &inspectpb.ClusterRequest{Timelines: true})
		require.NoError(t, err)
		require.Len(t, r.Timelines, 1)
		got := r.Timelines[0]
		require.Equal(t, r.Member, got.Member)
		require.Len(t, got.Ends, 360)
		require.Equal(t, time.Now().Unix()-5, got.Ends[359])
		require.Equal(t, []float32{0, 3, 0}, got.Writes[357:])
		require.Equal(t, []float32{0, 0.1, 0}, got.Reads[357:])
		require.Equal(t, []float32{0, 0.004096, 0}, got.WriteP99[357:])
		require.Equal(t, []float32{0, 0.000104, 0}, got.ReadP99[357:])
		require.Equal(t, []float32{0, 1.048576, 0}, got.SyncP99[357:])
		require.EqualValues(t, 4096, got.DbSize[0])

		r, err = s.Cluster(t.Context(), &inspectpb.ClusterRequest{})
		require.NoError(t, err)
		require.Empty(t, r.Timelines)
	})
}

func TestTimelineWhenTheClockJumps(t *testing.T) {
	var line timeline
	cfg := &Config{Size: func() int64 { return 1 }}
	after := func(seconds ...int64) (ends []int64) {
		for _, s := range seconds {
			line.note(time.Unix(s, 0), cfg)
		}
		for _, p := range line.points {
			ends = append(ends, p.End)
		}
		return ends
	}
	require.Equal(t, []int64{10, 20, 90}, after(3, 10, 11, 20, 95))
	require.Equal(t, []int64{10, 20, 30}, after(22, 30))
	require.Equal(t, []int64{30, 3620}, after(3620))
}

// The text is what members send. Later releases must still read it.
func TestTimelineOfAMemberWithAnotherClock(t *testing.T) {
	r := &reply[memberTimeline]{asked: time.Unix(7325, 0)}
	require.NoError(t, json.Unmarshal([]byte(`{"now":"1970-01-01T00:02:03Z","points":[{"end":120,
		"size":1,"reads":2,"writes":3,"readP99":4,"writeP99":5,"syncP99":6}]}`), &r.answer))
	require.Equal(t, []int64{7500}, timelineOf(r, true).Ends)
	got := timelineOf(r, false)
	require.Empty(t, slices.Concat(got.Failed, got.Cpu), "unknown is not zero")
	require.Equal(t, []int64{7320, 1}, slices.Concat(got.Ends, got.DbSize))
	require.Equal(t, []float32{2, 3, 4, 5, 6},
		slices.Concat(got.Reads, got.Writes, got.ReadP99, got.WriteP99, got.SyncP99))
}

func TestADayHasMeansAndPeaks(t *testing.T) {
	var day []point
	for i := int64(1); i <= 25*360; i++ {
		odd := float32(i % 2)
		day = addToDay(day, point{End: 10 * i, Writes: 8 * odd, SyncP99: odd, Memory: i})
	}
	require.Len(t, day, 288)
	require.EqualValues(t, 3900, day[0].End)
	require.InDelta(t, 4, day[0].Writes, 0.001)
	require.EqualValues(t, 1, day[0].SyncP99)
	require.EqualValues(t, 390, day[0].Memory)

	r := &reply[memberTimeline]{asked: time.Unix(420, 0)}
	require.NoError(t, json.Unmarshal([]byte(`{"now":"1970-01-01T00:07:00Z","version":1,
		"points":[{"end":600,"failed":1,"cpu":2,"memory":3}]}`), &r.answer))
	got := timelineOf(r, true)
	require.Equal(t, []int64{600, 3}, slices.Concat(got.Ends, got.Memory))
	require.Equal(t, []float32{1, 2}, slices.Concat(got.Failed, got.Cpu))
}

func TestPercentilesAreRightToAnEighth(t *testing.T) {
	var h latency.Histogram
	for d := time.Microsecond; d < 2*time.Minute; d += d / 7 {
		for range 98 {
			h.Add(-time.Second)
		}
		h.Add(d)
		h.Add(math.MaxInt64)
		n, p99 := h.Take()
		require.EqualValues(t, 100, n)
		require.Greater(t, p99, d)
		require.LessOrEqual(t, p99, d+max(d/8, time.Microsecond))
	}
}

func TestEachTermIsOneElection(t *testing.T) {
	var all []told
	for member, minutes := range map[string][]state{
		"elected again": {{leader: 1, term: 2}, {leader: 1, term: 3}},
		"late":          {{leader: 1, term: 2}, {term: 3}, {leader: 1, term: 3}},
		"cut off":       {{leader: 1, term: 2}, {term: 2}, {leader: 1, term: 2}},
	} {
		var p past
		for i := range minutes {
			p.compare(&minutes[i], time.Unix(int64(60*i), 0))
		}
		for _, h := range p.tell().Happenings {
			all = append(all, told{h, member})
		}
	}
	elections := slices.DeleteFunc(merge(all), func(h told) bool { return h.Code != "election" })
	require.Len(t, elections, 1)
	require.Equal(t, "elected again", elections[0].member)
}

func TestCompactionsDoNotPushAnElectionOut(t *testing.T) {
	var p past
	p.happened(time.Unix(0, 0), "leader", "", nil)
	for i := range int64(mostPoints) {
		p.happened(time.Unix(10*i, 0), "compaction", "", nil)
	}
	all := p.tell().Happenings
	require.Equal(t, "leader", all[0].Code)
	require.EqualValues(t, 3590, all[len(all)-1].Time.Unix())
}
