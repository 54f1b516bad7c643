package bootstrap

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

func TestABackupIsASourceForAFounding(t *testing.T) {
	three := func() (all []cluster.Member) {
		for i, name := range []string{"a", "b", "c"} {
			all = append(all, cluster.Member{ID: cluster.ID(21 + i), Name: name,
				PeerURLs: []string{name}})
		}
		return all
	}
	runs := func(s []Sighting) { s[0].Cluster, s[0].Members = 7, three() }
	const starts, joins = "starts", "joins"
	for name, c := range map[string]struct {
		change func(*Joiner, []Sighting)
		want   string
	}{
		"all have it":       {func(*Joiner, []Sighting) {}, starts},
		"one is silent":     {func(_ *Joiner, s []Sighting) { s[2].Err = io.EOF }, "cannot ask c"},
		"one has another":   {func(_ *Joiner, s []Sighting) { s[2].List = "x" }, "another backup"},
		"it has other data": {func(j *Joiner, _ []Sighting) { j.offer.Data = 5 }, "another backup"},
		"one runs with other data": {func(_ *Joiner, s []Sighting) {
			runs(s)
			s[0].Holds.History = history.Restore(nil, 5, 3)
		}, joins},
		"no permission":    {func(j *Joiner, _ []Sighting) { j.Permit.Ended = true }, "has ended"},
		"an archive knows": {func(j *Joiner, _ []Sighting) { j.Permit.Archive = "X" }, "cause X"},
		"from the archive": {func(j *Joiner, _ []Sighting) {
			j.Permit.Archive, j.offer.Archive = "it", true
		}, starts},
		"one has started": {func(_ *Joiner, s []Sighting) { runs(s) }, starts},
		"one has started, and one is silent": {func(_ *Joiner, s []Sighting) {
			runs(s)
			s[2].Err = io.EOF
		}, "when c answers"},
		"it has run before": {func(_ *Joiner, s []Sighting) {
			runs(s)
			s[0].Met = []cluster.ID{22}
		}, joins},
		"it has served before": {func(_ *Joiner, s []Sighting) {
			runs(s)
			s[0].Members[1].ClientURLs = []string{"b"}
		}, joins},
		"another cluster runs": {func(_ *Joiner, s []Sighting) {
			runs(s)
			s[0].Cluster = 8
		}, joins},
	} {
		joiners, all := emptyThree(1)
		for i, j := range joiners {
			j.SetOffer(&cluster.Offer{Cluster: 7, Me: cluster.ID(21 + i), Members: three()})
			all[i].Presence = j.Presence()
		}
		c.change(joiners[1], all)
		switch d := joiners[1].Decide(all, time.Hour); c.want {
		case starts:
			require.Equal(t, Decision{Restored: true}, d, name)
		case joins:
			require.Equal(t, Decision{Ask: "a"}, d, name)
		default:
			require.Contains(t, d.Wait, c.want, name)
		}
	}
}

// Restores without a list have the same default URL, and so the same IDs on each machine.
func TestRestoresOfOneMemberFoundNoThreeClusters(t *testing.T) {
	one := []cluster.Member{{ID: 21, Name: "default", PeerURLs: []string{"localhost"}}}
	joiners, all := emptyThree(1)
	for i, j := range joiners {
		j.SetOffer(&cluster.Offer{Cluster: 7, Me: 21, Members: one})
		all[i].Presence = j.Presence()
	}
	for _, j := range joiners {
		require.Contains(t, j.Decide(all, time.Hour).Wait, "another --initial-cluster")
	}

	// The first one runs, and has not published its URLs yet.
	all[0].ID, all[0].Cluster, all[0].Members, all[0].LeadTerm = 21, 7, one, 2
	require.Equal(t, Decision{Ask: "a"}, joiners[1].Decide(all, time.Hour))
}
