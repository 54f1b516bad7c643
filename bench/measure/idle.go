package measure

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/bench/report"
)

// idleScene has a cluster of its own, so that no other row leaves work or garbage.
func idleScene() *scene {
	return &scene{members: 3, slow: true, rows: []row{{work: "3 members: an idle member",
		measure: idle,
		targets: targets{times(report.Private, 1.2), times(report.CPUPerSecond, 0.4)}}}}
}

// idle measures the mean of the members of a cluster without clients.
func idle(_ context.Context, s *subject) (report.Sample, error) {
	time.Sleep(s.plan.Rest)
	before, err := s.CPU()
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	time.Sleep(s.plan.Idle)
	after, err := s.CPU()
	n := float64(len(s.members))
	sample := report.Sample{
		report.CPUPerSecond: (after - before).Seconds() / time.Since(begin).Seconds() / n}
	for _, m := range s.members {
		resident, err := m.Memory()
		if err != nil {
			return nil, err
		}
		sample[report.Memory] += float64(resident.Now) / n
		sample[report.Private] += float64(resident.Anonymous) / n
	}
	return sample, err
}

// cpuOf returns the processor time of processes. /proc counts it in steps of 10 ms, which is more
// than an idle member needs in a second.
func cpuOf[P interface{ Pid() int }](processes []P) (sum time.Duration, _ error) {
	for _, p := range processes {
		var t unix.Timespec
		id := int32(^p.Pid()<<3 | 2) // as clock_getcpuclockid(3) makes it
		if err := unix.ClockGettime(id, &t); err != nil {
			return 0, fmt.Errorf("measure: the CPU time of process %d: %w", p.Pid(), err)
		}
		sum += time.Duration(t.Nano())
	}
	return sum, nil
}
