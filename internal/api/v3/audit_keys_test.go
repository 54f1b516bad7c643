package v3

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access/audit"
)

// The test changes each request after its handler. A second parse would find the changed key.
func TestTheAuditLogDoesNotParseAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit")
	log, err := audit.Open(audit.Config{Path: path, Level: "all",
		Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry()})
	require.NoError(t, err)
	s := newTestServer(t, newMember(t), func(c *Config) { c.Audit = log })
	kv, key := &kvServer{s.interceptor.service}, []byte("first-parse")
	send := func(method string, h rawHandler, q proto.Message) {
		body, err := proto.Marshal(q)
		require.NoError(t, err)
		req := &raw{b: body}
		_, err = s.interceptor.unary(t.Context(), req, &grpc.UnaryServerInfo{FullMethod: method},
			func(ctx context.Context, _ any) (any, error) {
				req.b = bytes.ReplaceAll(body, key, []byte("other-parse"))
				return h(ctx, body)
			})
		require.NoError(t, err)
	}
	send(pb.KV_Range_FullMethodName, kv.rangeKeys, &pb.RangeRequest{Key: key})
	send(pb.KV_Put_FullMethodName, waiting(kv.put), &pb.PutRequest{Key: key})
	send(pb.KV_DeleteRange_FullMethodName, waiting(kv.deleteRange),
		&pb.DeleteRangeRequest{Key: key})
	send(pb.KV_Txn_FullMethodName, waiting(kv.txn),
		&pb.TxnRequest{Compare: []*pb.Compare{{Key: key}}})
	// A handler that works for another method adds nothing to the record.
	send(pb.KV_Compact_FullMethodName, waiting(kv.put), &pb.PutRequest{Key: key})
	require.NoError(t, log.Close())
	lines, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, 4, bytes.Count(lines, key), "%s", lines)
	require.NotContains(t, string(lines), "other-parse")
}
