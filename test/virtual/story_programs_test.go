//go:build long

package virtual_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/virtual"
)

// programsAt returns the queues with a problem in the metrics of a member, or "unknown".
func (s *story) programsAt(m *virtual.Member) string {
	_, metrics := m.Get("/metrics")
	var names []string
	for line := range strings.Lines(metrics) {
		if rest, ok := strings.CutPrefix(line, `cairn_program_problem{name="`); ok {
			names = append(names, strings.Split(rest, `"`)[0])
		}
	}
	if strings.Contains(metrics, "\ncairn_programs_known 0\n") {
		names = append(names, "unknown")
	}
	return strings.Join(names, " ")
}

func TestTheMetricsOfProgramsAreRightOrUnknownAfterEachMishap(t *testing.T) {
	f := virtual.Features{Configure: func(_ *virtual.Member, cfg *config.Config) {
		cfg.MetricsPrefixes, cfg.SnapshotCatchupEntries = 1, 5
	}}
	tell(t, f, func(t *testing.T, s *story) {
		aside := keylayout.AsideInfix + keylayout.TaskID(time.Now())
		allSay := func(want string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			for _, m := range s.Members {
				require.Equal(t, want, s.programsAt(m), m.Name)
			}
		}
		s.put(keylayout.MarkKey("old"), "")
		s.put(keylayout.MarkKey("new"), "")
		s.put("old"+aside, "task")
		allSay("old")
		backup := s.savedSnapshot()

		behind, k := s.Followers()[0], s.at(s.Leader())
		behind.Isolate()
		time.Sleep(2 * notice) // the leader gives the connections up, too
		require.Equal(t, "unknown", s.programsAt(behind))
		s.ok(k.Delete(s.ctx, "old"+aside))
		s.ok(k.Put(s.ctx, "new"+aside, "task"))
		for range 1500 {
			s.ok(k.Put(s.ctx, "other", ""))
		}
		s.ok(k.Compact(s.ctx, s.get(k, "other").Header.Revision))
		s.Repair()
		s.logged(behind, "installed a snapshot")
		allSay("new")

		behind.Crash()
		s.start(behind)
		allSay("new")

		for _, m := range s.Members {
			m.Wipe()
			m.Restore(backup, false)
		}
		s.start(s.Members...)
		allSay("old")
	})
}
