//go:build long

package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
)

// A loop that reads more than its user may waits, and comes to its end.
func TestFollowWithARateLimit(t *testing.T) {
	c := cairntest.New(t).Client()
	all := fill(t, c, 350)
	require.NoError(t, c.LimitSet(timeout(t), client.Limit{ReadsPerSecond: 10, ReadBurst: 1,
		LimitTarget: client.LimitTarget{Kind: client.LimitPrefix, Name: []byte("p/")}}))
	_, err := c.Get(timeout(t), "p/0000")
	require.NoError(t, err)
	found := 0
	for ch, err := range (client.Table[string]{Client: c, Prefix: "p/"}).Follow(timeout(t)) {
		require.NoError(t, err)
		if ch.Synced {
			break
		}
		found++
	}
	require.Len(t, all, found)
}
