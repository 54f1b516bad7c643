package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

func TestACopyWaitsOnlyForVotersThatCanAnswer(t *testing.T) {
	two := []cluster.Member{{ID: 1}, {ID: 2}}
	withLearner := []cluster.Member{{ID: 1}, {ID: 2, IsLearner: true}}
	finished := history.Position{History: &history.History{}}
	besideEtcd := history.Position{History: &history.History{Log: history.Log{Etcd: true}}}

	require.True(t, canAwaitVoters(finished, two))
	require.False(t, canAwaitVoters(finished, withLearner))
	require.False(t, canAwaitVoters(besideEtcd, two))
	require.False(t, canAwaitVoters(history.Position{}, two), "before the end of an upgrade")
}
