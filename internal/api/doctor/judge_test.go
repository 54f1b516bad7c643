package doctor

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

var now = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// healthy returns the reports of three members without problems.
func healthy() []survey.Visit {
	members := []survey.Member{{ID: "1", Name: "a"}, {ID: "2", Name: "b"}, {ID: "3", Name: "c"}}
	var out []survey.Visit
	for _, m := range members {
		r := &survey.Report{Member: m.ID, Name: m.Name, Cluster: "c", Version: "3.7.3",
			ClusterVersion: "3.7.0", Now: now, Leader: "1", IsLeader: m.ID == "1",
			Term: 2, Commit: 100, Applied: 100, DiskFree: 100 << 30, DiskSize: 200 << 30,
			InUse: 10, Quota: 1000,
			Sync: survey.Sync{Count: 100, P99: 0.002, Longest: 0.004}, Members: members}
		for _, p := range members {
			if p.ID != m.ID {
				r.Peers = append(r.Peers, survey.Peer{ID: p.ID, Active: true, RoundTrip: 0.001})
			}
		}
		out = append(out,
			survey.Visit{Endpoint: "http://" + m.Name, Report: r, Took: time.Millisecond})
	}
	return out
}

func TestHealthyClusterHasNoFindings(t *testing.T) { require.Empty(t, Judge(healthy(), now)) }

func TestFindings(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(v []survey.Visit)
		want   string
		severe bool
	}{
		{"gone", func(v []survey.Visit) {
			v[1].Report, v[1].Err = nil, errors.New("refused")
		}, "http://b: does not answer: refused", true},
		{"no leader", func(v []survey.Visit) {
			v[2].Report.Leader = ""
		}, "member c (3): has no leader", true},
		{"two leaders", func(v []survey.Visit) {
			v[2].Report.Leader = "3"
		}, "members report different leaders", false},
		{"one way", func(v []survey.Visit) {
			v[1].Report.Peers[0].Active = false
		}, "member b (2): cannot reach member a (1), which can reach it", true},
		{"parted", func(v []survey.Visit) {
			v[1].Report.Peers[0].Active, v[0].Report.Peers[0].Active = false, false
		}, "member a (1): is not connected to member b (2)", true},
		{"far", func(v []survey.Visit) {
			v[1].Report.Peers[0].RoundTrip = 0.2
		}, "has a round trip time of 200 ms to member a (1)", false},
		{"clock", func(v []survey.Visit) {
			v[1].ClockLag = 3 * time.Second
		}, "member b (2): its clock is 3s behind that of member a (1)", false},
		{"disk", func(v []survey.Visit) { v[0].Report.Sync.P99 = 0.3 }, "its disk is slow", true},
		{"uneasy disk", func(v []survey.Visit) {
			v[0].Report.Sync.P99 = 0.03
		}, "its disk is not fast", false},
		{"quota", func(v []survey.Visit) { v[0].Report.InUse = 900 }, "uses 90 % of the quota", false},
		{"room", func(v []survey.Visit) {
			v[0].Report.DiskFree, v[0].Report.DiskFull = 100<<20, true
		}, "its disk has 100 MiB left", true},
		{"failure", func(v []survey.Visit) {
			v[0].Report.Failure = "the log cannot be written"
		}, "cannot write: the log cannot be written", true},
		{"alarm", func(v []survey.Visit) {
			v[0].Report.Alarms = []string{"CORRUPT of 2"}
		}, "alarm CORRUPT of 2", true},
		{"versions", func(v []survey.Visit) {
			v[0].Report.Version = "3.8.0"
		}, "members run different versions: 3.7.3: member b (2), member c (3); 3.8.0: member a (1)", false},
		{"upgrade", func(v []survey.Visit) {
			for i := range v {
				v[i].Report.ClusterVersion = "3.6.0"
			}
		}, "all members support version 3.7, and the cluster stays at 3.6", false},
		{"behind", func(v []survey.Visit) {
			v[0].Report.Applied, v[0].Report.Commit = 90_000, 90_000
		}, "is 89900 entries behind the leader", false},
		{"applying", func(v []survey.Visit) {
			v[0].Report.Commit = 90_000
		}, "committed entries yet", false},
		{"learner", func(v []survey.Visit) { v[2].Report.Learner = true }, "is a learner", false},
		{"open peer port", func(v []survey.Visit) {
			v[1].Report.PeerRisks = []string{"whoever reaches it"}
		}, "member b (2): whoever reaches it", false},
		{"open peer port beside an etcd, without users", func(v []survey.Visit) {
			v[1].Report.PeerRisks = []string{"whoever reaches it"}
			v[1].Report.PeerPort = survey.PeerPortOpen
		}, "member b (2): whoever reaches it", false},
		{"open peer port beside users", func(v []survey.Visit) {
			v[1].Report.PeerRisks = []string{"whoever reaches it"}
			v[1].Report.PeerPort = survey.PeerPortBypassesUsers
		}, "member b (2): whoever reaches it", true},
		{"unstarted", func(v []survey.Visit) {
			v[0].Report.Members = append(v[0].Report.Members, survey.Member{ID: "4", Learner: true})
		}, "has never been started", false},
		{"certificate", func(v []survey.Visit) {
			v[0].CertEnds = now.Add(24 * time.Hour)
		}, "its certificate ends on 2026-11-22", false},
		{"ended certificate", func(v []survey.Visit) {
			v[0].CertEnds = now.Add(-time.Hour)
		}, "its certificate has expired on", true},
		{"two lists of members", func(v []survey.Visit) {
			v[0].Report.Server, v[2].Report.Server = survey.Cairn, survey.Cairn
			v[2].Report.Members = append(v[2].Report.Members, survey.Member{ID: "4", Learner: true})
		}, "members disagree on who is a member: [4 (learner), a, b, c]: member c", true},
		{"two clusters", func(v []survey.Visit) {
			v[0].Report.Cluster = "d"
		}, "belong to 2 different clusters", true},
	} {
		v := healthy()
		c.change(v)
		found := Judge(v, now)
		var text []string
		hit := false
		for _, f := range found {
			line := f.Where + ": " + f.What
			text = append(text, line)
			require.NotEmpty(t, f.Advice, line)
			require.NotEmpty(t, f.Code, line)
			if strings.Contains(line, c.want) {
				hit = true
				require.Equal(t, c.severe, f.Severe, line)
			}
		}
		require.True(t, hit, "%s: %q not in %q", c.name, c.want, text)
	}
	two := healthy()[:2]
	for _, v := range two {
		v.Report.Members = v.Report.Members[:2]
	}
	require.Contains(t, Judge(two, now)[0].What, "two voting members")
}

// An etcd tells neither its time nor its connections. That is no problem, and it holds the version.
func TestEtcdAmongTheMembers(t *testing.T) {
	v := healthy()
	for i := range v {
		v[i].Report.Server, v[i].Report.ClusterVersion = survey.Cairn, "3.6.0"
	}
	v[2].Report.Server, v[2].Report.Version, v[2].Report.Peers = survey.Etcd, "3.6.16", nil
	v[2].ClockLag = time.Hour
	found := Judge(v, now)
	require.Len(t, found, 1)
	require.Contains(t, found[0].What, "etcd 3.6.16: member c (3)")
	require.Contains(t, found[0].Advice, "cairn migrate cluster")
	require.Empty(t, Judge(v[:2], now), "the version of a member that was not asked is unknown")
}
