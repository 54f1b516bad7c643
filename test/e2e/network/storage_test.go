//go:build e2e && linux

package network

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// A leader whose disk hangs gives up its leadership, and the others elect a new one.
func TestLeadersDiskHangs(t *testing.T) {
	s := stage(t, everything)
	s.load = startLoad(s, among)
	s.load.goesOn()
	lead := s.Leader()
	others := s.Others(lead)
	gaveUp := s.watchGaveUp(lead)
	from := s.now()

	s.must(s.disks[lead].Freeze())
	measured(t, "leader's disk hangs: it gives up", giveUp, gaveUp())
	s.resumed(others...)
	measured(t, "leader's disk hangs: writes resume", giveUp+500*time.Millisecond, s.now()-from)
	s.load.goesOn(others...)
	measured(t, "leader's disk hangs: longest gap in the others' writes",
		giveUp+500*time.Millisecond, s.load.gap(from, others...))

	s.must(s.disks[lead].Thaw())
	measured(t, "leader's disk hung, and answers: writes through it", time.Second, s.resumed(lead))
	s.end()
}

// The disk of the leader, and then that of a follower, takes 200 ms for each write.
func TestDiskIsSlow(t *testing.T) {
	s := stage(t, everything)
	s.load = startLoad(s, among)
	lead := s.Leader()
	others := s.Others(lead)
	from := s.now()
	for range 10 {
		s.load.goesOn()
	}
	before := s.load.writeTimes(from, s.Members...)

	gaveUp := s.watchGaveUp(lead)
	stop := s.slow(lead, 200*time.Millisecond, 0)
	measured(t, "leader's disk takes 200 ms: it hands over", giveUp, gaveUp())
	s.resumed(others...)
	s.load.goesOn(others...)
	if *strict {
		s.measureBesideSlowFollower(lead, percentile(before, .99))
	}
	stop()
	s.end()
}

// measureBesideSlowFollower compares the writes through the other members with their usual p99.
func (s *scene) measureBesideSlowFollower(slow *process.Member, usual time.Duration) {
	others, from := s.Others(slow), s.now()
	// The disks of all members are files on this machine's own disk, so its syncs help to explain
	// a missed bound.
	measured(s.t, "this machine's own disk: longest sync", 0, longestSync(s.t, 3*time.Second))
	during := s.load.writeTimes(from, others...)
	longest := s.load.gap(from, others...)
	require.NotEqual(s.t, slow.Name, s.Leader().Name)

	measured(s.t, "all disks as they are: p99 of writes", 0, usual)
	measured(s.t, "follower's disk takes 200 ms: p99 of the others' writes",
		max(2*usual, 50*time.Millisecond), percentile(during, .99))
	measured(s.t, "follower's disk takes 200 ms: longest gap in the others' writes",
		500*time.Millisecond, longest)
}
