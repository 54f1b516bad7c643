//go:build e2e && linux

package network

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var disksHold = []struct {
	name string
	own  onDisk
}{{"log and database", everything}, {"log", onlyLog}}

// A leader whose disk hangs gives up its leadership, and the others elect a new one.
func TestLeadersDiskHangs(t *testing.T) {
	for _, c := range disksHold {
		t.Run(c.name, func(t *testing.T) {
			s := stage(t, c.own)
			s.load = startLoad(s, among)
			s.load.goesOn()
			lead := s.Leader()
			others := s.Others(lead)
			gaveUp := s.watchGaveUp(lead)
			from := s.now()
			s.must(s.disks[lead].Freeze())
			measured(t, "leader's disk hangs ("+c.name+"): it gives up", giveUp, gaveUp())
			s.resumed(others...)
			measured(t, "leader's disk hangs ("+c.name+"): writes resume", giveUp+500*time.Millisecond,
				s.now()-from)
			s.load.goesOn(others...)
			measured(t, "leader's disk hangs ("+c.name+"): longest gap in the others' writes",
				giveUp+500*time.Millisecond, s.load.gap(from, others...))
			s.must(s.disks[lead].Thaw())
			measured(t, "leader's disk hung, and answers: writes through it", time.Second, s.resumed(lead))
			s.end()
		})
	}
}

// The disk of the leader, and then that of a follower, takes 200 ms for each write.
func TestDiskIsSlow(t *testing.T) {
	const takes = 200 * time.Millisecond
	for _, c := range disksHold {
		t.Run(c.name, func(t *testing.T) {
			s := stage(t, c.own)
			s.load = startLoad(s, among)
			lead := s.Leader()
			others := s.Others(lead)
			from := s.now()
			for range 10 {
				s.load.goesOn()
			}
			before := s.load.writeTimes(from, s.Members...)
			gaveUp := s.watchGaveUp(lead)
			stop := s.slow(lead, takes, 0)
			measured(t, "leader's disk takes 200 ms ("+c.name+"): it hands over", giveUp, gaveUp())
			s.resumed(others...)
			s.load.goesOn()

			if !*strict {
				s.load.goesOn(others...)
				require.NotEqual(t, lead, s.Leader())
				stop()
				s.end()
				return
			}

			// The slow disk now belongs to a follower. The disks of all members are files on this
			// machine's own disk, so its syncs help to explain a missed bound.
			from = s.now()
			measured(t, "this machine's own disk: longest sync", 0, longestSync(t, 3*time.Second))
			during := s.load.writeTimes(from, others...)
			longest := s.load.gap(from, others...)
			require.NotEqual(t, lead, s.Leader())
			stop()
			usual, now := percentile(before, .99), percentile(during, .99)
			t.Logf("%d writes before, half of them in %v, and %d with a slow follower, half in %v", len(before), percentile(before, .5), len(during),
				percentile(during, .5))
			measured(t, "all disks as they are: p99 of writes", 0, usual)
			mostUsual, mostGap := max(2*usual, 50*time.Millisecond), 500*time.Millisecond
			measured(t, "follower's disk takes 200 ms ("+c.name+"): p99 of the others' writes", mostUsual, now)
			measured(t, "follower's disk takes 200 ms ("+c.name+"): longest gap in the others' writes", mostGap, longest)
			s.end()
		})
	}
}

// If a disk is full, writes fail with a clear error, or succeed through other members. No
// acknowledged write is lost when the disk has free space again.
func TestDiskIsFull(t *testing.T) {
	for _, c := range []struct {
		name   string
		own    onDisk
		leads  bool
		always bool
	}{
		{"follower, log and database", everything, false, true},
		{"leader, log", onlyLog, true, true},
		{"leader, log and database", everything, true, false},
		{"follower, log", onlyLog, false, false},
	} {
		if !c.always && !*long {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			s := stage(t, c.own)
			s.load = startLoad(s, among)
			s.load.goesOn()
			full := s.Leader()
			if !c.leads {
				full = s.Others(full)[0]
			}
			d := s.disks[full]
			require.NoError(t, d.Fill(0))
			outcomes := s.pour(s.Others(full)[0], full)
			t.Logf("after the disk of %s was full: %v", full.Name, outcomes)
			al, err := s.outside[s.Others(full)[0]].AlarmList(testtime.Context(t))
			require.NoError(t, err)
			require.Empty(t, al.Alarms)
			require.Contains(t, health(t, full), "DISK FULL")
			s.resumed(s.Others(full)...)
			d.Empty()
			s.resumed(full)
			s.end()
		})
	}
}

// health returns the response of a member to /health.
func health(t testing.TB, m *process.Member) string {
	_, body, err := m.Page("/health", testtime.Patience)
	require.NoError(t, err)
	return body
}

// pour writes large values through two members until one of them returns an error. It returns the
// number of each error. Every error must be about missing space or a timeout.
func (s *scene) pour(ms ...*process.Member) map[string]int {
	s.t.Helper()
	heard := map[string]int{}
	value := make([]byte, 1<<20) // a value that compresses would not fill the disk
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	refused := 0
	for i := 0; i < 220 && refused < 3; i++ {
		m := ms[i%len(ms)]
		ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
		_, err := s.outside[m].Put(ctx, fmt.Sprint("poured/", i%4), string(value))
		cancel()
		heard[fmt.Sprintf("%s: %v", m.Name, err)]++
		if err != nil {
			refused++
			known := errors.Is(err, rpctypes.ErrNoSpace) || strings.Contains(err.Error(),
				"no space") || strings.Contains(err.Error(), "timed out")
			require.True(s.t, known, "%v", err)
		}
	}
	require.Positive(s.t, refused, "no write was rejected: %v", heard)
	return heard
}
