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
	mostPoints   = int(time.Hour / timelineStep) // of 56 bytes each
	dayStep      = 5 * time.Minute               // a day has fewer points than that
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
	Failed   float32 `json:"failed,omitempty"` // a second
	CPU      float32 `json:"cpu,omitempty"`    // processors
	steps    float32 // that a point of the day stands for
	Memory   int64   `json:"memory,omitempty"`
}

// timeline is the last hour and the last day of this member, for charts. A restart begins anew.
type timeline struct {
	// Time and totals when the present step began. Only the goroutine of Run uses them.
	began  time.Time
	failed float64
	cpu    time.Duration

	mu     sync.Mutex
	points []point // the newest last; at most mostPoints
	day    []point // likewise
}

// note adds a point if a step has ended. Steps follow the wall clock, so all members have the same.
func (t *timeline) note(now time.Time, cfg *Config) {
	if t.began.IsZero() {
		t.began = now
		t.cpu, _ = processUsage()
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
	cpu, memory := processUsage()
	next.CPU, next.Memory, t.cpu = float32((cpu-t.cpu).Seconds()/elapsed), memory, cpu
	if cfg.Latencies.Failed != nil {
		failed := cfg.Latencies.Failed()
		next.Failed, t.failed = rate(uint64(failed-t.failed)), failed
	}
	oldest := end.Add(-time.Hour).Unix()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.points = append(slices.DeleteFunc(t.points, func(p point) bool {
		return p.End <= oldest || p.End >= next.End // the clock may have been set back
	}), next)
	t.day = addToDay(t.day, next)
}

// addToDay merges a point into its step of the day. Peaks of durations and sizes stay visible.
func addToDay(day []point, p point) []point {
	const step, length = int64(dayStep / time.Second), 24 * 60 * 60
	end := (p.End + step - 1) / step * step
	day = slices.DeleteFunc(day, func(d point) bool { return d.End <= end-length || d.End > end })
	if len(day) == 0 || day[len(day)-1].End != end {
		day = append(day, point{End: end})
	}
	d := &day[len(day)-1]
	d.steps++
	d.Reads += (p.Reads - d.Reads) / d.steps
	d.Writes += (p.Writes - d.Writes) / d.steps
	d.Failed += (p.Failed - d.Failed) / d.steps
	d.CPU += (p.CPU - d.CPU) / d.steps
	d.ReadP99, d.WriteP99 = max(d.ReadP99, p.ReadP99), max(d.WriteP99, p.WriteP99)
	d.SyncP99 = max(d.SyncP99, p.SyncP99)
	d.Size, d.Memory = max(d.Size, p.Size), max(d.Memory, p.Memory)
	return day
}

type timelinePeriod struct {
	Day bool `json:"day,omitempty"`
}

// timelineQuestion asks a member for its points. Older releases and etcd do not know it.
var timelineQuestion = question[timelinePeriod, memberTimeline]{
	name: "timeline",
	answer: func(s *Server, _ context.Context, q *timelinePeriod) (*memberTimeline, error) {
		s.timeline.mu.Lock()
		defer s.timeline.mu.Unlock()
		points := s.timeline.points
		if q.Day {
			points = s.timeline.day
		}
		return &memberTimeline{time.Now(), slices.Clone(points), 1}, nil
	},
}

type memberTimeline struct {
	Now    time.Time `json:"now"`
	Points []point   `json:"points"`
	// Version 0 always has the hour, without failed requests, CPU and memory.
	Version int `json:"version,omitempty"`
}

// latestTimelines is the latest answer of all members, for the hour and for the day.
type latestTimelines [2]struct {
	mu   sync.Mutex // held while the members are asked: other callers wait for it
	made time.Time
	all  []*inspectpb.Timeline
}

// timelines returns those of all members that have one. The callers of one second share them.
func (s *Server) timelines(ctx context.Context, day bool) []*inspectpb.Timeline {
	l := &s.charted[0]
	if day {
		l = &s.charted[1]
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.made) < keepReport {
		return l.all
	}
	l.all = nil
	for _, r := range timelineQuestion.askAll(context.WithoutCancel(ctx), s, &timelinePeriod{day}) {
		if r.answer != nil && len(r.answer.Points) > 0 {
			l.all = append(l.all, timelineOf(&r, day))
		}
	}
	l.made = time.Now()
	return l.all
}

// timelineOf returns the points of a member, by the clock of this one.
func timelineOf(r *reply[memberTimeline], day bool) *inspectpb.Timeline {
	points, step := first(r.answer.Points, mostPoints), timelineStep
	if day {
		var merged []point // this changes only the points of version 0
		for _, p := range points {
			merged = addToDay(merged, p)
		}
		points, step = merged, dayStep
	}
	hasUsage := slices.ContainsFunc(points, func(p point) bool { return p.Memory > 0 })
	lag := int64(r.asked.Sub(r.answer.Now).Round(step).Seconds())
	t := &inspectpb.Timeline{Member: r.member.ID.String()}
	for _, p := range points {
		t.Ends = append(t.Ends, p.End+lag)
		t.Reads = append(t.Reads, p.Reads)
		t.Writes = append(t.Writes, p.Writes)
		t.ReadP99 = append(t.ReadP99, p.ReadP99)
		t.WriteP99 = append(t.WriteP99, p.WriteP99)
		t.SyncP99 = append(t.SyncP99, p.SyncP99)
		t.DbSize = append(t.DbSize, p.Size)
		if r.answer.Version > 0 {
			t.Failed = append(t.Failed, p.Failed)
		}
		if hasUsage {
			t.Cpu, t.Memory = append(t.Cpu, p.CPU), append(t.Memory, p.Memory)
		}
	}
	return t
}
