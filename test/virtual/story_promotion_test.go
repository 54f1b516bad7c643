//go:build long

package virtual_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/test/virtual"
)

// promoteStandbys ends the timeline of the cluster, after a crash of some members.
func (s *story) promoteStandbys(crashed ...*virtual.Member) *archive.Timeline {
	s.await("the archive has a base", func() bool {
		done, _ := filepath.Glob(s.ArchiveURL + "/*/base/*/done")
		return len(done) > 0
	})
	for _, m := range crashed {
		m.Crash()
	}
	time.Sleep(10 * time.Second)
	ended, err := archiveOf(s.Cluster).Promote(s.t.Context(), true)
	require.NoError(s.t, err)
	return ended
}

// awaitStatus waits until "cairn status" shows a state for each member.
func (s *story) awaitStatus(trouble string) {
	for _, m := range s.Members {
		s.await(m.Name+" has the state "+trouble, func() bool {
			_, page := m.Get(survey.Path)
			v := survey.Visit{Report: &survey.Report{}}
			return json.Unmarshal([]byte(page), v.Report) == nil && v.Trouble() == trouble
		})
	}
}

const promotedState = "a standby was promoted"

// breakArchive lets each request to the archive fail.
func (s *story) breakArchive() (repair func()) {
	require.NoError(s.t, os.Rename(s.ArchiveURL, s.ArchiveURL+".away"))
	require.NoError(s.t, os.Symlink(s.ArchiveURL, s.ArchiveURL)) // also root cannot read a loop
	return func() {
		require.NoError(s.t, os.Remove(s.ArchiveURL))
		require.NoError(s.t, os.Rename(s.ArchiveURL+".away", s.ArchiveURL))
	}
}

func TestAPromotedClusterWaitsAtItsStart(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(t *testing.T, s *story) {
		s.put("k", "v")
		ended := s.promoteStandbys(s.Members...)
		for range 2 { // the wait itself must not count as a life after the promotion
			for _, m := range s.Members {
				m.Crash()
				m.Start()
			}
			s.awaitStatus(promotedState)
			time.Sleep(10 * time.Second)
		}
		repair := s.breakArchive()
		for _, m := range s.Members {
			_, err := s.at(m).Put(s.within(3*time.Second), "lost", "v")
			require.Error(t, err)
			_, page := m.Get("/readyz")
			require.Contains(t, page, "cairn archive retire "+s.ArchiveURL+"/"+ended.Name)
		}
		repair()
		all, err := archiveOf(s.Cluster).Timelines(t.Context())
		require.NoError(t, err)
		require.Len(t, all, 1)
		require.NoError(t, archiveOf(s.Cluster).Retire(t.Context(), all[0]))
		for _, m := range s.Members {
			require.NoError(t, m.Await())
		}
		s.awaitStatus("")
		require.Equal(t, []int{1, 0}, []int{s.count("k"), s.count("lost")})
	})
}

func TestARehearsalOfAPromotionStopsNoCluster(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(_ *testing.T, s *story) {
		s.promoteStandbys()
		s.awaitStatus(promotedState)
		s.put("k", "v")
		for _, m := range s.Members {
			m.Crash()
		}
		s.start(s.Members...)
		s.put("k", "w")
		s.awaitStatus(promotedState)
		s.awaitStatus("")
	})
}

func TestAnArchiveThatIsDownStopsNoCluster(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(_ *testing.T, s *story) {
		s.promoteStandbys(s.Members...)
		repair := s.breakArchive()
		s.start(s.Members...)
		s.put("k", "v")
		repair()
		s.awaitStatus(promotedState)
	})
}

func TestAMemberWithoutTheArchiveWaitsWithTheOthers(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		fails   bool // or else the directory is only empty
	}{"one gets errors": {1, true}, "two lack the mount": {2, false}} {
		t.Run(name, func(t *testing.T) {
			features := virtual.Features{Archive: true, TLS: c.fails, Passwords: c.fails}
			tell(t, features, func(t *testing.T, s *story) {
				s.put("k", "v")
				ended := s.promoteStandbys(s.Members...)
				cutOff, wrongURL := s.Members[:c.members], s.ArchiveURL+".wrong"
				if c.fails {
					require.NoError(t, os.Symlink(wrongURL, wrongURL))
				}
				s.Configure = func(m *virtual.Member, cfg *config.Config) {
					if slices.Contains(cutOff, m) {
						cfg.Archive.URL = wrongURL
					}
				}
				for _, m := range s.Members {
					m.SlowDisk(50 * time.Millisecond)
					m.Start()
				}
				time.Sleep(20 * time.Second)
				if c.members == 1 { // the silence of the others releases nobody
					s.Members[1].Crash()
					s.Members[2].Crash()
					time.Sleep(10 * time.Second)
					s.Members[1].Start()
					s.Members[2].Start()
					time.Sleep(20 * time.Second)
				}
				for _, m := range s.Members {
					_, page := m.Get("/readyz")
					require.Contains(t, page, "cairn archive retire "+s.ArchiveURL+"/"+ended.Name)
				}
				all, err := archiveOf(s.Cluster).Timelines(t.Context())
				require.NoError(t, err)
				require.NoError(t, archiveOf(s.Cluster).Retire(t.Context(), all[0]))
				for _, m := range s.Members {
					require.NoError(t, m.Await())
				}
				s.put("k", "w")
			})
		})
	}
}

func TestMovedMembersServeWhileTheArchiveIsDown(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(_ *testing.T, s *story) {
		s.promoteStandbys(s.Members...)
		defer s.breakArchive()()
		s.Configure = func(_ *virtual.Member, cfg *config.Config) {
			moved := cfg.ListenPeerURLs[0]
			moved.Host += "0"
			cfg.ListenPeerURLs[0], cfg.InitialAdvertisePeerURLs[0] = moved, moved
			cfg.InitialCluster = strings.ReplaceAll(cfg.InitialCluster, ":2380", ":23800")
		}
		s.start(s.Members...)
		s.put("k", "v")
	})
}

func TestAMemberThatHasNotReadTheArchiveSaysThatItWaits(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(t *testing.T, s *story) {
		s.promoteStandbys(s.Members...)
		s.Members[0].Start()
		var r survey.Report
		s.await("the member has a report", func() bool {
			_, page := s.Members[0].Get(survey.Path)
			return json.Unmarshal([]byte(page), &r) == nil && r.Archive != nil
		})
		require.True(t, r.Archive.StillReads())
	})
}

// namesGate checks all places that tell why a member serves nobody.
func (s *story) namesGate(m *virtual.Member, gate string) {
	s.t.Helper()
	s.logged(m, "gate="+gate)
	_, page := m.Get("/readyz")
	require.Regexp(s.t, `^\[-]ready failed: .+\n\[-]gate failed: `+gate+` is closed\n$`, page)
	require.Equal(s.t, gate, s.survey(m)[0].Report.Gate.Name)
}

func TestAMemberNamesEachGateInItsTurn(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(t *testing.T, s *story) {
		s.promoteStandbys(s.Members...)
		m, file, usual := s.nth(0), filepath.Join(t.TempDir(), "password"), s.Configure
		s.Configure = func(m *virtual.Member, cfg *config.Config) {
			usual(m, cfg)
			cfg.RootPasswordFile = file
		}
		m.Start()
		s.namesGate(m, "quorum")
		s.nth(1).Start()
		s.namesGate(m, "archive")
		all, err := archiveOf(s.Cluster).Timelines(t.Context())
		require.NoError(t, err)
		require.NoError(t, archiveOf(s.Cluster).Retire(t.Context(), all[0]))
		s.namesGate(m, "users")
		require.Regexp(t, "gate-closed .* the gate users is closed: .*"+file,
			doctor.Judge(s.survey(m), time.Now()))
		require.NoError(t, os.WriteFile(file, []byte("secret"), 0o600))
		require.NoError(t, m.Await())
	})
}

// The others reach the member, but it cannot ask them about the archive.
func TestAMemberThatOnlyGetsCallsNamesTheArchive(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(t *testing.T, s *story) {
		m, usual := s.Followers()[0], s.Configure
		s.Configure = func(m *virtual.Member, cfg *config.Config) {
			usual(m, cfg)
			cfg.Archive.URL += ".new"
		}
		m.Crash()
		m.BlockOwnCalls()
		m.Start()
		s.namesGate(m, "archive")
		s.logged(m, "this member cannot read the archive")
		s.Repair()
		require.NoError(t, m.Await())
	})
}
