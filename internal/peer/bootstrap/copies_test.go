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
	require.Equal(t, Decision{Ask: "a"}, decide())

	all[0].LeadTerm = 0
	require.Contains(t, decide().Wait, "different clusters", "no quorum outranks it")
	all[0].LeadTerm, j.Join = 2, []string{"x"}
	require.Contains(t, decide().Wait, "different clusters", "the operator has named both")
}
