package autopilot

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Each name is one letter, which also gives ID, URL and zone.

func voter(name string) Member {
	return Member{Member: cluster.Member{ID: cluster.ID(name[0]), Name: name,
		PeerURLs: []string{name}}, Zone: name, Steady: true, Settled: true}
}

func silent(m Member, d time.Duration) Member {
	m.Steady, m.Settled, m.Silent = false, false, d
	return m
}

func joiner(name, zone string, size, claim int) cluster.JoinRequest {
	return cluster.JoinRequest{ID: 1000 + cluster.ID(name[0]), Name: name, PeerURLs: []string{name},
		Zone: zone, Size: size, Claim: claim, ReplaceAfterSeconds: 600}
}

func TestPlan(t *testing.T) {
	a, b, c := voter("a"), voter("b"), voter("c")
	quiet, gone := silent(c, time.Minute), silent(c, time.Hour)
	reader := voter("l")
	reader.IsLearner = true
	candidate, copied, twin := reader, reader, b
	candidate.AutoPromote, twin.Zone = true, "a"
	copied.SpareOf, copied.ReplaceAfter = 3, 10*time.Minute
	spare, successor := joiner("s", "c", 3, 0), joiner("c", "c", 1, 3)
	failing, starting, nowhere := silent(candidate, 0), silent(c, 0), gone
	failing.Failing, starting.Starts, nowhere.Zone = time.Hour, true, ""
	type members = []Member
	type joiners = []cluster.JoinRequest
	for _, x := range []struct {
		members members
		joiners joiners
		want    string // the step, or a part of the last reason
	}{
		{members{a, b, c}, joiners{spare}, "it is a spare"},
		{members{a, b, quiet}, joiners{spare}, "replaces c in 9m0s"},
		{members{a, b, gone}, joiners{spare}, "add s"},
		{members{a, b, gone}, joiners{joiner("s", "", 1, 0)}, "add s"},
		{members{a, silent(b, 0), gone}, joiners{spare}, "only 1 of 3"},
		{members{a, b, gone}, joiners{joiner("s", "a", 3, 0)}, "zone a would get"},
		{members{a, b}, joiners{joiner("s", "a", 3, 0)}, "zone a would get"},
		{members{silent(a, time.Hour), twin, c}, joiners{joiner("s", "a", 3, 0)}, "add s"},

		{members{a, b, gone, silent(copied, 0)}, nil, "has all data"},
		{members{a, b, quiet, copied}, nil, "replaces c in"},
		{members{a, b, quiet, copied}, joiners{successor}, "remove c"},
		{members{a, b, gone, copied}, nil, "remove c"},
		{members{a, b, copied}, nil, "promote l"},
		{members{a, b, silent(c, 0), copied}, nil, "no voter is silent now"},
		{members{a, b, c, copied}, nil, "remove l"},

		{members{a, b, c}, joiners{successor}, "has this address"},
		{members{a, b, quiet}, joiners{joiner("c", "c", 1, 0)}, "has this address"},
		{members{a, b, quiet}, joiners{successor}, "remove c"},
		{members{a, b}, joiners{joiner("A", "", 3, 0), successor}, "add c"},
		{members{a, b, silent(candidate, time.Minute)}, joiners{spare}, "l joins first"},
		{members{a, b, silent(candidate, time.Hour)}, joiners{spare}, "remove l"},
		{members{a, b, quiet, failing}, joiners{successor}, "remove l"},
		{members{a, b, starting}, joiners{spare}, "c still reads its data"},
		{members{a, b, nowhere}, joiners{joiner("s", "a", 3, 0)}, "zone of c is unknown"},

		// The operator's own learner is neither promoted nor removed.
		{members{a, b, reader}, joiners{spare}, "--max-learners"},
		{members{a, b, quiet, silent(reader, time.Hour)}, joiners{successor}, "--max-learners"},
		{members{a, silent(reader, time.Hour)}, joiners{joiner("l", "", 3, 0)}, "only voters"},
	} {
		c := Cluster{Members: x.members, Joiners: x.joiners, Observed: time.Hour, KnowsSpares: true}
		c.LearnerFits = len(c.voters()) == len(x.members)
		if step, waits := c.Plan(); step != nil {
			require.Equal(t, x.want, string(step.Action)+" "+step.Member.Name)
		} else {
			require.Contains(t, waits[len(waits)-1].Reason, x.want)
		}
		c.Closed = "closed"
		step, _ := c.Plan()
		require.Equal(t, x.want == "promote l", step != nil, x.want)
	}
}

func TestTheCharterHasTheSize(t *testing.T) {
	listing := func(urls ...string) cluster.JoinRequest {
		j := joiner("d", "", len(urls), 0)
		j.SizeFrom, j.Listed = urls, true
		return j
	}
	shrunk := cluster.Charter{Size: 3, Left: []string{"e"}}
	for _, x := range []struct {
		charter cluster.Charter
		joiner  cluster.JoinRequest
		want    string
	}{
		{cluster.Charter{Size: 5}, listing("d"), "add d: the cluster has 3 of 5"},
		{cluster.Charter{Size: 3}, listing("d"), "it is a spare: the cluster has 3 of 3"},
		{shrunk, listing("a", "b", "c", "d", "e"), "smaller than its list"},
		{shrunk, listing("a", "b", "c", "d"), "add d: the cluster has 3 of 4"},
		{cluster.Charter{Size: 3, Left: []string{"d", "e"}}, listing("a", "b", "c", "d", "e"),
			"add d: the cluster has 3 of 5"},
		{cluster.Charter{Size: 4, Left: []string{"e"}}, listing("a", "b", "c", "d", "e", "f"),
			"add d: the cluster has 3 of 5"},
		{shrunk, joiner("e", "", 4, 0), "add e"}, // by --cluster-size
	} {
		c := Cluster{Members: []Member{voter("a"), voter("b"), voter("c")}, Charter: x.charter,
			Joiners: []cluster.JoinRequest{x.joiner}, Observed: time.Hour, KnowsSpares: true,
			LearnerFits: true}
		_, waits := c.Plan()
		require.Contains(t, waits[0].Reason, x.want)
	}
}

// requirePlan checks the step, or a part of the last reason.
func requirePlan(t *testing.T, c Cluster, want string) {
	t.Helper()
	c.LearnerFits, c.KnowsSpares = len(c.voters()) == len(c.Members), true
	if step, waits := c.Plan(); step != nil {
		require.Equal(t, want, string(step.Action)+" "+step.Member.Name)
	} else {
		require.Contains(t, waits[len(waits)-1].Reason, want)
	}
}

func TestAJoinerTakesOnlyTheNameOfASilentMember(t *testing.T) {
	twin := joiner("s", "", 4, 0)
	twin.Name = "a"
	for silence, want := range map[time.Duration]string{0: "has the name a", MinSilence: "add a"} {
		requirePlan(t, Cluster{Joiners: []cluster.JoinRequest{twin}, Observed: time.Hour,
			Members: []Member{silent(voter("a"), silence), voter("b"), voter("c")}}, want)
	}
}

func TestANewLeaderLetsOnlySparesWait(t *testing.T) {
	listed := joiner("s", "", 3, 0)
	listed.Listed = true
	for _, x := range []struct {
		joiner cluster.JoinRequest
		want   string
	}{
		{listed, "add s"},
		{joiner("s", "", 3, 3), "add s"},
		{joiner("s", "", 3, 0), "the leader is new"},
	} {
		requirePlan(t, Cluster{Members: []Member{voter("a"), voter("b")},
			Joiners: []cluster.JoinRequest{x.joiner}}, x.want)
	}
}

func TestOnlyASpareWithAnOutdatedListHearsOfThat(t *testing.T) {
	for _, x := range []struct {
		listed bool
		size   int
		list   string
		want   string
	}{
		{true, 4, "left", "was made smaller"},
		{false, 4, "left", "has 3 of 3"},
		{true, 3, "left", "has 3 of 3"},
		{true, 3, "other", "has 3 of 3"},
	} {
		j := joiner("s", "", x.size, 0)
		j.Listed, j.SizeFrom = x.listed, []string{x.list}
		requirePlan(t, Cluster{Members: []Member{voter("a"), voter("b"), voter("c")},
			Joiners: []cluster.JoinRequest{j}, Observed: time.Hour,
			Charter: cluster.Charter{Size: 3, Left: []string{"left"}}}, x.want)
	}
}
