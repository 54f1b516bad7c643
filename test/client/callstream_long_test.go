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
	c.SetEndpoints(cluster.Members[1].Endpoint(), cluster.Members[2].Endpoint())
	awaitNoCallStream(t, cluster.Members[0])
	require.Equal(t, 2, callStreams(t, cluster.Members[1:]...))

	c.SetEndpoints(cluster.Members[1].Endpoint()) // the only endpoint gets a new, early connection
	awaitNoCallStream(t, cluster.Members[2])
	warm(t, c, cluster.Members[1])
	_, err := c.Put(soon(t), "a", "b")
	require.NoError(t, err)
}
