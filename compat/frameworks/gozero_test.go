package frameworks

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/zeromicro/go-zero/core/discov"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestGoZeroFindsAnInstance(t *testing.T) {
	server := startCairn(t)
	endpoints := []string{server.Addr}
	subscriber, err := discov.NewSubscriber(endpoints, "orders.rpc")
	require.NoError(t, err)
	defer subscriber.Close()

	publisher := discov.NewPublisher(endpoints, "orders.rpc", "10.0.0.1:8080")
	require.NoError(t, publisher.KeepAlive())
	testtime.Until(t, "the subscriber has the instance", func() bool {
		return slices.Equal(subscriber.Values(), []string{"10.0.0.1:8080"})
	})

	publisher.Stop()
	testtime.Until(t, "the subscriber has no instance", func() bool {
		return len(subscriber.Values()) == 0
	})
	left, err := connect(t, server.Addr, "", "").Get(t.Context(), "orders", clientv3.WithPrefix())
	require.NoError(t, err)
	require.Empty(t, left.Kvs)
}
