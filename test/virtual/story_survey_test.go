//go:build long

package virtual_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/virtual"
)

// survey returns what "cairn status" and "cairn doctor" get from some endpoints. It leaves out the
// silent ones, so that these are not the reason for a failure.
func (s *story) survey(members ...*virtual.Member) []survey.Visit {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.URL())
	}
	web := s.HTTP()
	web.Timeout = 5 * time.Second
	visits := survey.Survey(urls, survey.NextClientURLs, func(url string) survey.Visit {
		v := survey.Visit{Endpoint: url}
		request, _ := http.NewRequest(http.MethodGet, url+survey.Path, nil) // the URL is valid
		request.SetBasicAuth(virtual.User, virtual.Password)
		response, err := web.Do(request)
		if err != nil {
			return v
		}
		if response.StatusCode == http.StatusOK {
			err = json.NewDecoder(response.Body).Decode(&v.Report)
		}
		v.Err = errors.Join(err, response.Body.Close())
		return v
	})
	return slices.DeleteFunc(visits, func(v survey.Visit) bool { return v.Report == nil })
}

// refusesRecovery waits until a member has noticed its loss, and checks the reason.
func (s *story) refusesRecovery(m *virtual.Member, reason string) {
	s.t.Helper()
	time.Sleep(10 * time.Second)
	_, err := m.Recover(m)
	require.ErrorContains(s.t, err, reason)
	require.ErrorContains(s.t, err, "--overrule")
}

// Neither m4 nor m5 is in the list, so only the empty members know both.
func TestNoRecoveryFromAMemberThatASpareHasReplaced(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		m2, m3, m4, m5 := s.nth(1), s.nth(2), s.Members[3], s.Add()
		s.nth(0).Wipe()
		s.awaitVoters(m2, m3, m4)
		time.Sleep(5 * time.Second)
		m4.Crash()
		m5.Start()
		s.awaitVoters(m2, m3, m5)
		s.ok(s.at(m5).Put(s.ctx, "late", "v"))
		s.emptied(m2, m3)
		m4.Start()
		s.refusesRecovery(m4, "m5 has newer data")
		s.recover(m5)
		s.awaitVoters(m2, m3, m5)
		require.Len(t, s.get(s.at(m2), "late").Kvs, 1)
	})
}

func TestTheSoundSurvivorRecovers(t *testing.T) {
	tell(t, virtual.Features{Voters: 5}, func(t *testing.T, s *story) {
		corrupt, sound := s.nth(0), s.nth(1)
		s.ok(pb.NewMaintenanceClient(s.Conn(sound.URL())).Alarm(s.ctx, &pb.AlarmRequest{
			Action: pb.AlarmRequest_ACTIVATE, MemberID: s.id(corrupt),
			Alarm: pb.AlarmType_CORRUPT}))
		time.Sleep(5 * time.Second)
		for _, m := range s.Members[2:] {
			m.Crash()
		}
		s.refusesRecovery(corrupt, "and those of m2 are not")
		s.recover(sound)
		time.Sleep(5 * time.Second)
		s.ok(s.at(sound).Put(s.ctx, "k", "v"))
	})
}

func TestNoRecoveryBehindTheArchive(t *testing.T) {
	tell(t, virtual.Features{Archive: true}, func(t *testing.T, s *story) {
		stale := s.Followers()[0]
		time.Sleep(5 * time.Second)
		stale.Crash()
		revision := s.put("late", "v")
		time.Sleep(5 * time.Second)
		for _, m := range s.others(stale) {
			m.Crash()
		}
		stale.Start()
		time.Sleep(15 * time.Second)
		reason := fmt.Sprint("ends at revision ", revision)
		require.Contains(t, fmt.Sprint(doctor.Judge(s.survey(stale), time.Now())), reason)
		s.refusesRecovery(stale, reason)
		out, err := stale.Overrule()
		require.NoError(t, err)
		require.Contains(t, out, "Overruled: the archive has newer data")
		require.Empty(t, s.get(s.at(stale), "late").Kvs)
	})
}

func TestNoRecoveryBesideMembersThatRefuseTheConnection(t *testing.T) {
	otherCA := func(t *testing.T, c *config.Config) {
		ca := certs.NewCA(t, "other")
		pair := ca.Issue(t, "", []string{c.ListenPeerURLs[0].Hostname()})
		c.PeerTLS.CertFile, c.PeerTLS.KeyFile = pair.Cert, pair.Key
		c.PeerTLS.TrustedCAFile = ca.File
	}
	for name, spoil := range map[string]func(*testing.T, *config.Config){
		"no secret":  func(_ *testing.T, c *config.Config) { c.ClusterSecret = "" },
		"another CA": otherCA,
	} {
		t.Run(name, func(t *testing.T) {
			var odd *virtual.Member
			var own config.Config
			tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
				if m == odd {
					c.PeerTLS, c.ClusterSecret = own.PeerTLS, own.ClusterSecret
				} else if m.Name == "m1" {
					own = *c
				}
			}), func(t *testing.T, s *story) {
				s.Members[3].Crash()
				odd = s.nth(0)
				spoil(t, &own)
				odd.Crash()
				odd.Start()
				s.refusesRecovery(odd, "m2 runs, but the connection is refused")
			})
		})
	}
}

// recoverAndLoseSurvivor leaves two old members that know only the survivor, which is down.
func (s *story) recoverAndLoseSurvivor() (survivor *virtual.Member, old []*virtual.Member) {
	survivor, old = s.nth(0), s.Members[1:3]
	s.Add().Start()
	for _, m := range old {
		m.Crash()
	}
	s.recover(survivor)
	s.awaitVoters(s.others(old...)...)
	survivor.Crash()
	return survivor, old
}

func TestNewMembersTellOldOnesOfTheirRemoval(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		_, old := s.recoverAndLoseSurvivor()
		// Both new members call the old ones, and an old one names the first that it hears.
		fromNewMember := fmt.Sprintf("The member at (%s|%s) has said so",
			regexp.QuoteMeta(s.Members[3].PeerURL()), regexp.QuoteMeta(s.Members[4].PeerURL()))
		for _, m := range old {
			m.Start()
			time.Sleep(4 * time.Second)
			_, why := m.Ended()
			require.Error(t, why)
			require.Regexp(t, fromNewMember, why.Error())
		}
	})
}

// Anybody could call at such a port, and say that the member was removed.
func TestAMemberWithAnOpenPeerPortBelievesNoCaller(t *testing.T) {
	open := false
	tell(t, piloted(3, func(_ *virtual.Member, c *config.Config) {
		if open {
			c.ClusterSecret += " none"
		}
	}), func(t *testing.T, s *story) {
		_, old := s.recoverAndLoseSurvivor()
		m := old[0]
		open = true
		m.Start()
		time.Sleep(20 * time.Second)
		ended, why := m.Ended()
		require.False(t, ended, "%v", why)

		m.Crash()
		open = false
		m.Start()
		require.ErrorContains(t, s.ended(m), "has said so")
	})
}

func TestAnOldQuorumReportsNewMembersAndBelievesTheSurvivor(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		survivor, old := s.recoverAndLoseSurvivor()
		s.start(old...)
		time.Sleep(4 * time.Second)
		visits := s.survey(old...)
		require.Len(t, visits, 2)
		for _, v := range visits {
			require.Contains(t, v.Trouble(), "second cluster at "+s.Members[3].PeerURL())
		}
		findings := func() string {
			return fmt.Sprint(doctor.Judge(s.survey(s.Members[3]), time.Now()))
		}
		require.Contains(t, findings(), "removed members serve as a second cluster at "+
			old[0].PeerURL()+", "+old[1].PeerURL())

		survivor.Start()
		for _, m := range old {
			require.NoError(t, s.ended(m))
		}
		time.Sleep(15 * time.Second)
		require.NotContains(t, findings(), "removed members serve")
	})
}

func TestARemovedMemberCanForceANewCluster(t *testing.T) {
	force := false
	tell(t, withOptions(func(c *config.Config) { c.ForceNewCluster = force }),
		func(t *testing.T, s *story) {
			survivor, removed := s.nth(0), s.nth(1)
			s.ok(s.at(removed).Put(s.ctx, "k", "v"))
			removed.Crash()
			s.nth(2).Crash()
			s.recover(survivor)
			for range 2 { // the second time, nobody is there to tell it
				removed.Start()
				require.ErrorContains(t, s.ended(removed), "may be the only copy")
				survivor.Crash()
			}
			for _, force = range []bool{true, false} {
				s.start(removed)
				require.Len(t, s.get(s.at(removed), "k").Kvs, 1)
				removed.Crash()
			}
		})
}

// The survivor is down, but an emptied machine has joined it at an address that the others list.
func TestAnOldQuorumBelievesANewMemberAtAListedAddress(t *testing.T) {
	tell(t, piloted(5, nil), func(t *testing.T, s *story) {
		survivor, emptied, old := s.Members[0], s.Members[1], s.Members[2:5]
		for _, m := range s.others(survivor) {
			m.Crash()
		}
		s.recover(survivor)
		emptied.Wipe()
		s.start(emptied)
		survivor.Crash()
		emptied.Isolate()
		s.start(old...)
		s.Repair()
		for _, m := range old {
			require.NoError(t, s.ended(m))
		}
	})
}
