package doctor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestASurveyFollowsWhatOthersKnow(t *testing.T) {
	lists := map[string]string{"a": "ab", "b": "bc", "c": "acd", "e": "e"}
	visit := func(at string) Visit {
		if at == "d" {
			return Visit{Endpoint: at, Err: ErrJoiner, Knows: []string{"a", "e"}}
		}
		return Visit{Endpoint: at, Report: &Report{Member: at, Members: lettered(lists[at])}}
	}
	for want, next := range map[string]func([]Visit) []string{
		"a": nil, "abcd": NextClientURLs, "abcde": NextPeerURLs,
	} {
		got := ""
		for _, v := range Survey([]string{"a"}, next, visit) {
			got += v.Endpoint
		}
		require.Equal(t, want, got)
	}
	endless := func(at string) Visit { return Visit{Endpoint: at, Knows: []string{at + "a"}} }
	require.Len(t, Survey([]string{"a"}, NextPeerURLs, endless), 1+maxFollowed)
}

func TestTwoClustersAreSevere(t *testing.T) {
	member := func(name, leader, list string, h *history.History) Visit {
		r := &Report{Member: name, Name: name, Leader: leader, IsLeader: name == leader,
			Members: lettered(list)}
		if h != nil {
			r.Position = new(history.Position{History: h, Index: 60}.WithoutMarks())
		}
		return Visit{Endpoint: name, Report: r}
	}
	old, forced := foundedHistory, forcedHistory
	for name, c := range map[string]struct {
		a, b  Visit
		split bool
	}{
		"beside a recovery": {member("a", "a", "a", forced), member("b", "b", "abc", old), true},
		"only followers":    {member("d", "a", "ad", forced), member("c", "b", "abc", old), true},
		"earlier releases":  {member("a", "a", "a", nil), member("c", "b", "abc", nil), true},
		"two recoveries": {
			member("d", "a", "ad", forced), member("e", "b", "be", siblingHistory), true},
		"an election":       {member("a", "a", "abc", old), member("b", "b", "abc", old), false},
		"a learner replays": {member("a", "a", "ad", forced), member("d", "a", "abc", old), false},
		"just removed":      {member("a", "a", "ab", old), member("c", "a", "abc", old), false},
	} {
		for _, visits := range [][]Visit{{c.a, c.b}, {c.b, c.a}} {
			f, split := Split(visits)
			require.Equal(t, c.split, split, name)
			require.Equal(t, c.split, c.a.TroubleAmong(visits) != "", name)
			if split {
				require.True(t, f.Severe, name)
				require.Contains(t, f.What, "two clusters take writes", name)
				require.Equal(t, []Finding{f}, Judge(visits, now), name)
			}
		}
	}
}

func TestAReplacedMemberIsNoFollower(t *testing.T) {
	replaced, spare := survivor("a", 9, 3, 9), survivor("x", 20, 3, 20)
	spare.Report.Members = lettered("bcdex")
	visits := []Visit{replaced, spare}
	require.Contains(t, replaced.TroubleAmong(visits), "removed")
	require.Equal(t, "no leader", spare.TroubleAmong(visits))
}

func TestASpareThatCouldNotTakeAPlaceIsNamed(t *testing.T) {
	for _, c := range []struct {
		spare            *Readiness
		program, cluster int
		want             string
	}{
		{nil, 3, 3, ""},
		{nil, 4, 3, "severe: false"},
		{nil, 4, 4, "severe: true"},
		{&Readiness{}, 4, 4, ""},
		{&Readiness{}, 5, 5, "severe: true"},
		{&Readiness{Protocol: 5}, 5, 5, ""},
	} {
		visits := healthy()
		leader := visits[0].Report
		leader.Protocol, leader.ClusterProtocol = c.program, c.cluster
		leader.Autopilot = &Autopilot{Waits: []Wait{{Name: "s", Spare: true, Readiness: c.spare}}}
		got := ""
		for _, f := range UnfitSpares(visits, nil) {
			require.Contains(t, f.What, "the spare s runs an older release")
			require.Contains(t, Judge(visits, now), f)
			got += fmt.Sprint("severe: ", f.Severe)
		}
		require.Equal(t, c.want, got, c)
	}
}

func TestASpareThatTheLeaderDoesNotKnowIsNamed(t *testing.T) {
	visits := healthy()
	visits[0].Report.Autopilot = &Autopilot{Waits: []Wait{{Reason: "it is next"}}}
	waits := func(reason string) error { return fmt.Errorf("%w: %s", ErrJoiner, reason) }
	found := StraySpares(visits, []Visit{{Endpoint: "stopped"},
		{Endpoint: "good", Err: ErrJoiner, SpareOf: "c"},
		{Endpoint: "known", Err: waits("it is next")}, {Endpoint: "s", Err: waits("wrong secret")}})
	require.Len(t, found, 1)
	require.Equal(t, "the spare at s cannot take a place now: wrong secret", found[0].What)
}

func TestTheCodeOfALinkCountsMoreThanItsText(t *testing.T) {
	visits := healthy()
	visits[0].Report.Peers[0] = Peer{ID: "2", LastError: "tls: ", Fault: wire.LinkOlderRelease}
	require.Contains(t, Judge(visits, now)[0].Advice, "upgrade the member")
}
