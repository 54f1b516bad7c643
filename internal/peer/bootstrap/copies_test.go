package bootstrap

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

func TestAJoinerIsNotLedAstrayByAClone(t *testing.T) {
	joiners, all := emptyThree(1)
	j, members := joiners[2], []cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{"a"}}}
	all[0].Cluster, all[0].Members, all[0].LeadTerm = 7, members, 2
	all[0].Holds = history.Position{History: &history.History{ID: 1}, Index: 10}
	clone := all[0]
	clone.URL, clone.LeadTerm = "x", 3
	clone.Holds = history.Position{History: &history.History{ID: 2, Kind: history.Forced},
		Index: 20}
	decide := func() Decision { return j.Decide(append(all, clone), time.Hour) }

	all[0].Err = io.EOF
	require.Contains(t, decide().Wait, "x is not the address that its cluster lists")
	all[0].Err = nil
	require.Equal(t, Decision{Ask: "a"}, decide())
	clone.Members = []cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{"x"}}}
	require.Equal(t, Decision{Ask: "a"}, decide())
	clone.Cluster = 8 // from a backup
	clone.Holds.History.Kind = history.Restored
	require.Equal(t, Decision{Ask: "a"}, decide())

	all[0].LeadTerm = 0
	require.Contains(t, decide().Wait, "different clusters", "no quorum outranks it")
	all[0].LeadTerm, j.Join = 2, []string{"x"}
	require.Contains(t, decide().Wait, "different clusters", "the operator has named both")
}

func TestWhichForcedClusterAJoinerFollows(t *testing.T) {
	for name, c := range map[string]struct {
		dropped, join, memory []string
		follows               bool
	}{
		"a clone":                   {dropped: []string{"b", "c"}},
		"a clone of release 0.7.0":  {},
		"a recovery of a clone":     {dropped: []string{"a", "b", "c", "y"}},
		"a survivor in its place":   {dropped: []string{"b", "c", "x"}, follows: true},
		"a member that it has seen": {memory: []string{"x"}, follows: true},
		"the operator has named it": {join: []string{"x"}, follows: true},
	} {
		joiners, all := emptyThree(1)
		j, caller := joiners[2], all[0]
		j.Join, j.Memory.URLs = c.join, c.memory
		caller.URL, caller.Cluster, caller.LeadTerm, caller.Dropped = "x", 7, 2, c.dropped
		caller.Members = []cluster.Member{{ID: caller.ID, Name: "x", PeerURLs: []string{"x"}}}
		caller.Holds.History = &history.History{ID: 2, Kind: history.Forced}

		d := j.Decide(append(all, caller), time.Hour)
		if c.follows {
			require.Equal(t, Decision{Ask: "x"}, d, name)
		} else {
			require.Contains(t, d.Wait, "--join x", name)
		}
	}
}
