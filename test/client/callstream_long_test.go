//go:build long

package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
)

// Calls are spread over all servers, and a server that is removed gets no more.
func TestCallStreamsToSeveralServers(t *testing.T) {
	cluster := cairntest.NewCluster(t, 3)
	c := cluster.Client()
	warm(t, c, 3)
	c.SetEndpoints(cluster.Members[1].Endpoint())
	require.Equal(t, 1, c.CallStreams())
	_, err := c.Put(timeout(t), "a", "b")
	require.NoError(t, err)
}
