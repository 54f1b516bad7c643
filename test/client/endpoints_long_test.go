//go:build long

package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/wire"
)

// Somebody who was cut off while the history was compacted learns what is different.
func TestChangesOverACompaction(t *testing.T) {
	s := cairntest.New(t)
	other := s.Client()
	var w wire.Wire
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint()},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(w.Dial)}})
	require.NoError(t, err)
	defer c.Close()
	ctx := testtime.Context(t)
	m, err := endpoints.NewManager(c, "shop")
	require.NoError(t, err)
	writer, err := endpoints.NewManager(other, "shop")
	require.NoError(t, err)
	for _, name := range []string{"a", "b"} {
		require.NoError(t, writer.AddEndpoint(ctx, "shop/"+name, endpoints.Endpoint{Addr: name}))
	}
	changes, err := m.NewWatchChannel(ctx)
	require.NoError(t, err)
	require.Len(t, <-changes, 2)

	w.Cut()
	require.NoError(t, writer.DeleteEndpoint(ctx, "shop/a"))
	require.NoError(t, writer.AddEndpoint(ctx, "shop/c", endpoints.Endpoint{Addr: "c"}))
	_, err = other.Put(ctx, "shop/not-an-endpoint", "?")
	require.NoError(t, err)
	resp, err := other.Put(ctx, "x", "")
	require.NoError(t, err)
	_, err = other.Compact(ctx, resp.Header.Revision)
	require.NoError(t, err)
	w.Mend()

	known := map[string]bool{"shop/a": true, "shop/b": true}
	for updates := range changes {
		for _, u := range updates {
			if u.Op == endpoints.Delete {
				delete(known, u.Key)
			} else {
				known[u.Key] = true
			}
		}
		if known["shop/c"] && !known["shop/a"] {
			break
		}
	}
	require.Equal(t, map[string]bool{"shop/b": true, "shop/c": true}, known)
}
