package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestTwoClustersAreSevere(t *testing.T) {
	member := func(name, leader, list string, h *history.History) survey.Visit {
		r := &survey.Report{Member: name, Name: name, Leader: leader, IsLeader: name == leader,
			Members: lettered(list)}
		if h != nil {
			r.Position = new(history.Position{History: h, Index: 60}.WithoutMarks())
		}
		return survey.Visit{Endpoint: name, Report: r}
	}
	old, forced := foundedHistory, forcedHistory
	for name, c := range map[string]struct {
		a, b  survey.Visit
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
		for _, visits := range [][]survey.Visit{{c.a, c.b}, {c.b, c.a}} {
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

func TestASpareThatCouldNotTakeAPlaceIsNamed(t *testing.T) {
	for _, c := range []struct {
		spare            *survey.Readiness
		program, cluster int
		want             string
	}{
		{nil, 5, 5, ""},
		{&survey.Readiness{Protocol: 4}, 5, 4, "severe: false"},
		{&survey.Readiness{Protocol: 4}, 5, 5, "severe: true"},
		{&survey.Readiness{Protocol: 5}, 5, 5, ""},
	} {
		visits := healthy()
		leader := visits[0].Report
		leader.Protocol, leader.ClusterProtocol = c.program, c.cluster
		leader.Autopilot = &survey.Autopilot{Waits: []survey.Wait{{Name: "s", Spare: true,
			Readiness: c.spare}}}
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
	visits[0].Report.Autopilot = &survey.Autopilot{Waits: []survey.Wait{{Reason: "it is next"}}}
	waits := func(reason string) error { return fmt.Errorf("%w: %s", survey.ErrJoiner, reason) }
	found := StraySpares(visits, []survey.Visit{{Endpoint: "stopped"},
		{Endpoint: "good", Err: survey.ErrJoiner, SpareOf: "c"},
		{Endpoint: "known", Err: waits("it is next")}, {Endpoint: "s", Err: waits("wrong secret")}})
	require.Len(t, found, 1)
	require.Equal(t, "the spare at s cannot take a place now: wrong secret", found[0].What)
}

func TestTheCodeOfALinkCountsMoreThanItsText(t *testing.T) {
	visits := healthy()
	visits[0].Report.Peers[0] = survey.Peer{ID: "2", LastError: "tls: ",
		Fault: wire.LinkOlderRelease}
	require.Contains(t, Judge(visits, now)[0].Advice, "upgrade the member")
}

func TestAClusterThatWaitsAfterAPromotionHasNoTolerance(t *testing.T) {
	for _, serves := range []bool{true, false} {
		_, tolerance := Outlook([]survey.Visit{{Report: &survey.Report{IsLeader: true, Leader: "a",
			Autopilot: &survey.Autopilot{FailureTolerance: 1},
			Archive:   &survey.Archive{Promotion: &survey.Promotion{Outlived: serves}}}}})
		require.Equal(t, serves, tolerance != nil)
	}
}

var (
	foundedHistory = (*history.History)(nil).Begin(history.Founded, history.Mark{Sum: 1}, 0)
	forcedHistory  = foundedHistory.Begin(history.Forced, history.Mark{Index: 50, Sum: 2}, 0)
	siblingHistory = foundedHistory.Begin(history.Forced, history.Mark{Index: 50, Sum: 3}, 0)
)

// lettered returns members whose name, ID and URLs are one letter.
func lettered(names string) (all []survey.Member) {
	for name := range strings.SplitSeq(names, "") {
		all = append(all, survey.Member{ID: name, Name: name, URLs: []string{name},
			PeerURLs: []string{name}})
	}
	return all
}
