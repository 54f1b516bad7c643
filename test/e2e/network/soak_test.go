//go:build e2e && linux

package network

import (
	"flag"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var soakTime = flag.Duration("soak", 0, "how long TestNoMoreElectionsUnderLoad runs")

// Two clusters run side by side, with busy processors, a slow disk and a slow network. One of them
// has a fixed election timeout, so it never suspects a leader early.
func TestNoMoreElectionsUnderLoad(t *testing.T) {
	if *soakTime == 0 {
		t.Skip("it runs with -soak 30m")
	}
	undo, err := process.BurnCPU(runtime.NumCPU())
	require.NoError(t, err)
	t.Cleanup(undo)
	link := process.BadLink{Seed: *seed, Delay: 50 * time.Millisecond,
		Jitter: 20 * time.Millisecond}
	both := []*scene{stage(t, everything), stage(t, everything, steady)}
	var first, elections [2]uint64
	for i, s := range both {
		s.must(s.net.Degrade(link))
		s.load = startLoad(s, crowd{free: 4, patient: true})
		first[i] = s.term()
	}
	const turn = 20 * time.Second // then the disk of the next member is slow
	for i := range int(*soakTime / turn) {
		var stops []func()
		for _, s := range both {
			stops = append(stops, s.slow(s.Members[i%3], 100*time.Millisecond,
				time.Millisecond))
		}
		time.Sleep(turn) // real time: the length of the fault
		for _, stop := range stops {
			stop()
		}
	}
	for i, s := range both {
		elections[i] = s.term() - first[i]
		median := percentile(s.load.writeTimes(0), .5)
		t.Logf("flags %v: %d elections, %d hand-overs, %d suspicions; the median write takes %v",
			s.Members[0].Flags, elections[i], s.logged("leadership is handed over"),
			s.logged("the leader is silent"), median)
		require.Greater(t, median, link.Delay, "the network is not slow")
	}
	for _, s := range both {
		s.end()
		require.Empty(t, s.load.Failed())
	}
	require.LessOrEqual(t, elections[0], elections[1])
}

func (s *scene) term() uint64 {
	resp, err := s.outside[s.Members[0]].Get(testtime.Context(s.t), "k")
	require.NoError(s.t, err)
	return resp.Header.RaftTerm
}

// logged counts a message in the logs of all members.
func (s *scene) logged(message string) (n uint64) {
	for _, m := range s.Members {
		n += uint64(strings.Count(m.Out.String(), message))
	}
	return n
}
