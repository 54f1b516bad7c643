//go:build long

package virtual_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/test/virtual"
)

// putEach writes through a member until the test ends. It does not wait long for any write.
func putEach(t *testing.T, k *clientv3.Client, pause time.Duration, bytes int) {
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(pause) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			_, _ = k.Put(ctx, "load", strings.Repeat("v", bytes)) // a fault may cost a write
			cancel()
		}
	}()
}

func reportOf(t *testing.T, m *virtual.Member) *survey.Report {
	status, body := m.Get(survey.Path)
	require.Equal(t, http.StatusOK, status)
	r := new(survey.Report)
	require.NoError(t, json.Unmarshal([]byte(body), r))
	return r
}

// stallDatabase lets the database of a member hang, and writes until it applies nothing any more.
// The database notices the fault only when its buffers are full.
func stallDatabase(t *testing.T, c *virtual.Cluster, m, through *virtual.Member) {
	m.SlowDatabase(virtual.Hang)
	k := c.Etcd(through.URL())
	for range 1000 {
		_, err := k.Put(t.Context(), "large", strings.Repeat("v", 1<<20))
		require.NoError(t, err)
		time.Sleep(10 * time.Millisecond)
		if r := reportOf(t, m); r.Applied < r.Commit {
			if time.Sleep(100 * time.Millisecond); reportOf(t, m).Applied == r.Applied {
				return
			}
		}
	}
	t.Fatal("the database takes all writes")
}

// judges is what each reader of the verdict says about one member.
type judges struct {
	probe     int    // the status of /health and of /readyz
	metric    string // the line of cairn_member_* that is 1
	status    string // of "cairn status"
	finding   string // of the doctor
	console   string // the finding in the console of the leader
	tolerance int    // as the leader and its autopilot see it
}

func ask(t *testing.T, c *virtual.Cluster, m, leader *virtual.Member) (j judges) {
	j.probe, _ = m.Get("/health")
	ready, _ := m.Get("/readyz")
	require.Equal(t, j.probe, ready)

	_, metrics := m.Get("/metrics")
	for line := range strings.Lines(metrics) {
		name, set := strings.CutSuffix(line, " 1\n")
		if set && strings.HasPrefix(name, "cairn_member_s") {
			j.metric += name
		}
	}
	redirects := strings.Replace(j.metric, "cairn_member_sick", "cairn_redirecting_clients", 1)
	if redirects != j.metric {
		require.Equal(t, !c.NoRedirects, strings.Contains(metrics, redirects+" 1\n"))
	}
	_, metrics = leader.Get("/metrics")
	_, rest, _ := strings.Cut(metrics, "\ncairn_cluster_failure_tolerance ")
	_, err := fmt.Sscan(rest, &j.tolerance)
	require.NoError(t, err)

	var visits []survey.Visit
	for _, x := range c.Members {
		visits = append(visits, survey.Visit{Endpoint: x.URL(), Report: reportOf(t, x)})
	}
	own := visits[slices.Index(c.Members, m)]
	j.status = own.Trouble()
	for _, f := range doctor.Judge(visits, time.Now()) {
		if f.Member == own.Report.Member && f.Severe {
			j.finding += f.Code
		}
	}
	j.console = consoleFinding(t, c, m, leader)
	return j
}

// consoleFinding returns the severe findings about a member in the console of another one.
func consoleFinding(t *testing.T, c *virtual.Cluster, m, at *virtual.Member) (codes string) {
	response, err := c.HTTP().Post(at.URL()+"/cairn/v1/inspect/cluster", "application/json",
		strings.NewReader("{}"))
	require.NoError(t, err)
	defer func() { require.NoError(t, response.Body.Close()) }()
	var shown struct {
		Findings []struct {
			Code, Where string
			Severe      bool
		}
	}
	require.NoError(t, json.NewDecoder(response.Body).Decode(&shown))
	for _, f := range shown.Findings {
		if f.Where == m.Name && f.Severe {
			codes += f.Code
		}
	}
	return codes
}

func TestAllJudgesAgree(t *testing.T) {
	type fault func(t *testing.T, c *virtual.Cluster, m *virtual.Member)
	for name, row := range map[string]struct {
		fault fault
		want  judges
	}{
		"no fault": {func(*testing.T, *virtual.Cluster, *virtual.Member) {},
			judges{200, "", "", "", "", 1}},
		"log hangs": {
			func(_ *testing.T, _ *virtual.Cluster, m *virtual.Member) { m.SlowLog(virtual.Hang) },
			judges{503, `cairn_member_sick{cause="late_log"}`, "its disk does not answer",
				"disk-hangs", "disk-hangs", 0}},
		"log is slow": {
			func(_ *testing.T, _ *virtual.Cluster, m *virtual.Member) {
				m.SlowLog(800 * time.Millisecond)
			},
			judges{200, "cairn_member_slow", "", "slow-disk", "slow-disk", 1}},
		"database hangs": {
			func(t *testing.T, c *virtual.Cluster, m *virtual.Member) {
				stallDatabase(t, c, m, c.Leader())
			},
			judges{503, `cairn_member_sick{cause="behind"}`, "it is far behind the leader",
				"not-applied", "not-applied", 0}},
		"isolated": {func(_ *testing.T, _ *virtual.Cluster, m *virtual.Member) { m.Isolate() },
			judges{503, `cairn_member_sick{cause="no_quorum"}`, "no leader", "not-connected",
				"no-answer", 0}},
	} {
		for _, noRedirects := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, redirects %t", name, !noRedirects), func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					c := virtual.New(t, virtual.Features{NoRedirects: noRedirects,
						LittleMemory: true})
					leader, m := c.Leader(), c.Followers()[0]
					putEach(t, c.Etcd(leader.URL()), 100*time.Millisecond, 1)
					row.fault(t, c, m)
					time.Sleep(20 * time.Second)
					require.Equal(t, row.want, ask(t, c, m, leader))
				})
			})
		}
	}
}

func TestEquallySlowDisksKeepTheirLeaderAndElectTheNext(t *testing.T) {
	for _, writers := range []bool{false, true} {
		t.Run(fmt.Sprint("writers ", writers), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, virtual.Features{})
				leader, followers := c.Leader(), c.Followers()
				term := reportOf(t, leader).Term
				for _, m := range c.Members {
					m.SlowDisk(1200 * time.Millisecond)
					if writers {
						putEach(t, c.Etcd(m.URL()), 50*time.Millisecond, 1)
					}
				}
				for range 120 {
					time.Sleep(time.Second)
					for _, m := range c.Members {
						r := reportOf(t, m)
						require.Equal(t, &survey.Health{}, r.Health, m.Name)
						require.Equal(t, m == leader, r.IsLeader, m.Name)
						require.Equal(t, term, r.Term)
					}
				}
				leader.Crash()
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				c.Leader()
				_, err := c.Etcd(followers[0].URL()).Put(ctx, "after", "the crash")
				require.NoError(t, err)
			})
		})
	}
}

func TestSessionsOutliveALeaderWhoseDatabaseHangs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{LittleMemory: true})
		leader, follower := c.Leader(), c.Followers()[0]
		var sessions []<-chan *clientv3.LeaseKeepAliveResponse
		for range 6 {
			k := c.Etcd(c.URLs()...)
			lease, err := k.Grant(t.Context(), 10)
			require.NoError(t, err)
			renewals, err := k.KeepAlive(t.Context(), lease.ID)
			require.NoError(t, err)
			sessions = append(sessions, renewals)
		}
		stallDatabase(t, c, leader, follower) // from now on, there are only renewals
		time.Sleep(5 * time.Second)
		require.NotSame(t, leader, c.Leader())
		time.Sleep(25 * time.Second)
		for i, renewals := range sessions {
			for len(renewals) > 0 {
				<-renewals
			}
			require.NotNil(t, <-renewals, "session %d has ended", i)
		}
	})
}
