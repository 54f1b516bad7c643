package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

func TestWhenAPasswordClosesTheCluster(t *testing.T) {
	for facts, want := range map[authFacts]bool{
		{}:                                 true,
		{onlyIfNew: true}:                  true,
		{used: true}:                       true,
		{used: true, onlyIfNew: true}:      false,
		{turnedOff: true}:                  false,
		{turnedOff: true, onlyIfNew: true}: false,
		{prepared: true, firstStart: true}: false,
		{edited: true}:                     false,
		{edited: true, firstStart: true}:   true,
		{enabled: true, used: true, onlyIfNew: true}: false,
	} {
		turnOn, whyOpen := decideAuth(facts)
		require.Equal(t, want, turnOn, "%+v", facts)
		require.Equal(t, !want && !facts.enabled, whyOpen != "", "%+v", facts)
	}
}

func TestAFinishedUpgradeMakesNoClusterNew(t *testing.T) {
	v := &machine.View{Cluster: &cluster.View{}}
	require.False(t, hasServed(v, 1), "before the first entries of a leader")
	v.History = &history.History{Kind: history.Upgraded}
	require.True(t, hasServed(v, 1))
}
