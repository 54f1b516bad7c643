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
	warm(t, c, cluster.Members...)
	c.SetEndpoints(cluster.Members[1].Endpoint())
	awaitNoCallStream(t, cluster.Members[0], cluster.Members[2])
	require.Equal(t, 1, callStreams(t, cluster.Members[1]))
	_, err := c.Put(soon(t), "a", "b")
	require.NoError(t, err)
}
