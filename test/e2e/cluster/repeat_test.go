//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
	"github.com/cairn-kv/cairn/test/process"
)

// Leaders are killed while clients write. No call fails, and each write takes effect once: the
// version of a key counts its writes.
func TestWritesTakeEffectOnce(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	var endpoints []string
	for _, m := range g.Members {
		endpoints = append(endpoints, m.Client)
	}
	awaitRepeats(t, endpoints[0])
	ctx := within(t, 2*patience)
	c, err := client.New(client.Config{Endpoints: endpoints})
	require.NoError(t, err)
	defer c.Close()

	const workers = 8
	var written [workers]int64
	var group sync.WaitGroup
	stop := make(chan struct{})
	for i := range workers {
		group.Go(func() {
			key := fmt.Sprint("k", i)
			for n := int64(0); ; n += 2 {
				written[i] = n
				select {
				case <-stop:
					return
				default:
				}
				if _, err := c.Put(ctx, key, "v"); err != nil {
					t.Errorf("put %d of %s: %v", n, key, err)
					return
				}
				r, err := c.Txn(ctx).If(client.Compare(client.Version(key), "=", n+1)).
					Then(client.OpPut(key, "w"), client.OpDelete("none")).Commit()
				if err != nil || !r.Succeeded || len(r.Responses) != 2 {
					t.Errorf("txn %d of %s: %v, %v", n, key, r, err)
					return
				}
			}
		})
	}
	observer := g.Connect()
	for range 5 {
		awaitRevisions(t, observer, 200)
		leader := g.Leader()
		leader.Kill()
		awaitRevisions(t, observer, 200)
		leader.Start()
	}
	close(stop)
	group.Wait()
	for i := range workers {
		r, err := c.Get(ctx, fmt.Sprint("k", i))
		require.NoError(t, err)
		require.Len(t, r.Kvs, 1)
		require.Equal(t, written[i], r.Kvs[0].Version)
	}
}

// awaitRepeats returns when the members remember request IDs.
func awaitRepeats(t *testing.T, endpoint string) {
	conn, err := grpc.NewClient(endpoint, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	require.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		// A repeat needs a revision from after the start of the table.
		now, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("ready")})
		if err != nil {
			return false
		}
		put := &pb.PutRequest{Key: []byte("ready")}
		id := requestid.ID{Client: 1, Number: 1, Since: now.Header.Revision}
		put.ProtoReflect().SetUnknown(id.Append(nil))
		return conn.Invoke(ctx, "/"+requestid.Service+"/Put", put, &pb.PutResponse{}) == nil
	}, patience, 50*time.Millisecond)
}
