package inspect

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
)

const (
	timelineStep = 10 * time.Second
	mostPoints   = int(time.Hour / timelineStep) // of 40 bytes each
)

// point has the figures of one step. A percentile is in seconds, and 0 if nothing was measured.
type point struct {
	End      int64   `json:"end"` // Unix time
	Size     int64   `json:"size"`
	Reads    float32 `json:"reads,omitempty"`  // a second
	Writes   float32 `json:"writes,omitempty"` // a second
	ReadP99  float32 `json:"readP99,omitempty"`
	WriteP99 float32 `json:"writeP99,omitempty"`
	SyncP99  float32 `json:"syncP99,omitempty"`
}

// timeline is the last hour of this member, for charts. A restart begins anew.
type timeline struct {
	began time.Time // of the present step; only the goroutine of Run uses it

	mu     sync.Mutex
	points []point // the newest last; at most mostPoints
}

// note adds a point if a step has ended. Steps follow the wall clock, so all members have the same.
func (t *timeline) note(now time.Time, cfg *Config) {
	if t.began.IsZero() {
		t.began = now
	}
	end := now.Truncate(timelineStep)
	if end.Equal(t.began.Truncate(timelineStep)) {
		return
	}
	elapsed := max(now.Sub(t.began), time.Second).Seconds()
	t.began = now
	rate := func(n uint64) float32 { return float32(math.Round(100*float64(n)/elapsed) / 100) }
	reads, readP99 := cfg.Latencies.Reads.Take()
	writes, writeP99 := cfg.Latencies.Writes.Take()
	_, syncP99 := cfg.Latencies.Syncs.Take()
	next := point{
		End:      end.Unix(),
		Size:     cfg.Size(),
		Reads:    rate(reads),
		Writes:   rate(writes),
		ReadP99:  float32(readP99.Seconds()),
		WriteP99: float32(writeP99.Seconds()),
		SyncP99:  float32(syncP99.Seconds()),
	}
	oldest := end.Add(-time.Hour).Unix()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.points = append(slices.DeleteFunc(t.points, func(p point) bool {
		return p.End <= oldest || p.End >= next.End // the clock may have been set back
	}), next)
}

// timelineQuestion asks a member for its points. Older releases and etcd do not know it.
var timelineQuestion = question[struct{}, memberTimeline]{
	name: "timeline",
	answer: func(s *Server, _ context.Context, _ *struct{}) (*memberTimeline, error) {
		s.timeline.mu.Lock()
		defer s.timeline.mu.Unlock()
		return &memberTimeline{time.Now(), slices.Clone(s.timeline.points)}, nil
	},
}

type memberTimeline struct {
	Now    time.Time `json:"now"`
	Points []point   `json:"points"`
}

// latestTimelines is the latest answer of all members.
type latestTimelines struct {
	mu   sync.Mutex // held while the members are asked: other callers wait for it
	made time.Time
	all  []*inspectpb.Timeline
}

// timelines returns those of all members that have one. The callers of one second share them.
func (s *Server) timelines(ctx context.Context) []*inspectpb.Timeline {
	l := &s.charted
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.made) < keepReport {
		return l.all
	}
	l.all = nil
	for _, r := range timelineQuestion.askAll(context.WithoutCancel(ctx), s, &struct{}{}) {
		if r.answer != nil && len(r.answer.Points) > 0 {
			l.all = append(l.all, timelineOf(&r))
		}
	}
	l.made = time.Now()
	return l.all
}

// timelineOf returns the points of a member, by the clock of this one.
func timelineOf(r *reply[memberTimeline]) *inspectpb.Timeline {
	lag := int64(r.asked.Sub(r.answer.Now).Round(timelineStep).Seconds())
	t := &inspectpb.Timeline{Member: r.member.ID.String()}
	for _, p := range first(r.answer.Points, mostPoints) {
		t.Ends = append(t.Ends, p.End+lag)
		t.Reads = append(t.Reads, p.Reads)
		t.Writes = append(t.Writes, p.Writes)
		t.ReadP99 = append(t.ReadP99, p.ReadP99)
		t.WriteP99 = append(t.WriteP99, p.WriteP99)
		t.SyncP99 = append(t.SyncP99, p.SyncP99)
		t.DbSize = append(t.DbSize, p.Size)
	}
	return t
}
