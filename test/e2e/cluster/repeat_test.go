//go:build e2e && unix

package cluster

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/internal/wire/requestid"
	"github.com/cairn-kv/cairn/test/testtime"
)

// awaitRepeats returns when the members remember request IDs.
func awaitRepeats(t *testing.T, endpoint string) {
	conn, err := grpc.NewClient(endpoint, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	testtime.Until(t, "the service that repeats writes", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), testtime.Patience)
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
	})
}
