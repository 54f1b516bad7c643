//go:build e2e

package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	client "github.com/cairn-kv/cairn/client/v2"
	"github.com/cairn-kv/cairn/test/goroutines"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func TestAShortTTL(t *testing.T) {
	c, err := client.New(client.Config{
		Endpoints: []string{"http://" + cairntest.New(t).Endpoint()}})
	require.NoError(t, err)
	r, err := client.NewKeysAPI(c).Set(t.Context(), "/a", "1",
		&client.SetOptions{TTL: 500 * time.Millisecond})
	require.NoError(t, err)
	require.EqualValues(t, 1, r.Node.TTL)
}
