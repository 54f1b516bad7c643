//go:build e2e && linux

package single

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A member has 80 MB of values, and 32 MiB of memory for them.
func TestMoreValuesThanMemory(t *testing.T) {
	t.Parallel()
	const keys = 800
	key := func(n int) string { return fmt.Sprintf("k/%04d", n) }
	value := func(n int) string { return strings.Repeat(fmt.Sprintf("%04d", n), 25_000) }
	m := process.StartSingle(t, "--memory-limit", "256MiB")
	c, ctx := m.Connect(), testtime.Context(t)
	for n := range keys {
		_, err := c.Put(ctx, key(n), value(n))
		require.NoError(t, err)
	}

	_, err := c.Get(ctx, "k/", clientv3.WithPrefix())
	require.ErrorContains(t, err, "read them in pages")
	page, err := c.Get(ctx, "k/", clientv3.WithPrefix(), clientv3.WithLimit(100))
	require.NoError(t, err)
	require.Equal(t, value(99), string(page.Kvs[99].Value))
	two, err := c.Txn(ctx).Then(clientv3.OpGet(key(0), clientv3.WithRange(key(20))),
		clientv3.OpGet(key(20), clientv3.WithRange(key(90)))).Commit()
	require.NoError(t, err)
	require.Equal(t, value(89), string(two.Responses[1].GetResponseRange().Kvs[69].Value))

	_, err = c.Txn(ctx).Then(clientv3.OpPut("other", "1"),
		clientv3.OpGet("k/", clientv3.WithPrefix())).Commit()
	require.ErrorContains(t, err, "this request was executed")
	page, err = c.Get(ctx, "other")
	require.NoError(t, err)
	require.Len(t, page.Kvs, 1)

	events := c.Watch(ctx, key(1), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	<-events
	txn, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Value(key(0)), "=", value(0))).Then(
		clientv3.OpPut(key(1), "", clientv3.WithIgnoreValue()),
		clientv3.OpPut(key(2), value(2), clientv3.WithPrevKV()),
		clientv3.OpDelete(key(0), clientv3.WithPrevKV())).Commit()
	require.NoError(t, err)
	require.True(t, txn.Succeeded)
	require.Equal(t, value(2), string(txn.Responses[1].GetResponsePut().PrevKv.Value))
	require.Equal(t, value(0), string(txn.Responses[2].GetResponseDeleteRange().PrevKvs[0].Value))
	require.Equal(t, value(1), string((<-events).Events[0].PrevKv.Value))

	m.Kill()
	m.Start()
	stream, err := pb.NewKVClient(m.Connect().ActiveConnection()).RangeStream(ctx, &pb.RangeRequest{
		Key: []byte("k/"), RangeEnd: []byte("k0"), SortOrder: pb.RangeRequest_DESCEND})
	require.NoError(t, err)
	for n := keys; ; {
		chunk, err := stream.Recv()
		if err == io.EOF {
			require.Equal(t, 1, n)
			return
		}
		require.NoError(t, err)
		for _, kv := range chunk.RangeResponse.Kvs {
			n--
			require.Equal(t, value(n), string(kv.Value))
		}
	}
}
