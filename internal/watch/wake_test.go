package watch

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Their responses then share a write to the socket.
func TestTheStreamsOfAConnectionAreWokenTogether(t *testing.T) {
	const connections = 5
	h := newKeyspace(t).hub
	for i := range 3 * wakeAtOnce {
		h.later = append(h.later, h.NewStream(Config{Connection: fmt.Sprint(i % connections)}))
	}
	streams := h.later // wakeLater leaves them in the order in which it has woken them
	h.wakeLater()
	var order []string
	for _, s := range streams {
		require.Len(t, s.wake, 1)
		order = append(order, s.cfg.Connection)
	}
	require.Len(t, slices.Compact(order), connections)
}
