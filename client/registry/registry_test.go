package registry_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
)

func TestCloseWithoutAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fakekv.StartOn(t, memnet.Listen)
		c, err := client.New(client.Config{Endpoints: []string{s.Addr},
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(memnet.Dial)}})
		require.NoError(t, err)
		defer func() { _ = c.Close() }()
		r, err := registry.Service{Client: c, Name: "shop"}.Register(soon(t),
			registry.Instance{Addr: "a:1"})
		require.NoError(t, err)
		s.Stop()
		began := time.Now()
		require.NoError(t, r.Close())
		require.Less(t, time.Since(began), 9*time.Second)
	})
}
