package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhenAPasswordClosesTheCluster(t *testing.T) {
	for facts, want := range map[authFacts]bool{
		{}:                                 true,
		{onlyIfNew: true}:                  true,
		{used: true}:                       true,
		{used: true, onlyIfNew: true}:      false,
		{turnedOff: true}:                  false,
		{turnedOff: true, onlyIfNew: true}: false,
		{enabled: true, used: true, onlyIfNew: true}: false,
	} {
		turnOn, whyOpen := decideAuth(facts)
		require.Equal(t, want, turnOn, "%+v", facts)
		require.Equal(t, !want && !facts.enabled, whyOpen != "", "%+v", facts)
	}
}
