package queuecmd

import (
	"context"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// emptyKV finds no key for the reads of a transaction.
type emptyKV struct{ client.KV }

func (emptyKV) Txn(ctx context.Context) client.Txn {
	return client.NewTxn(ctx, func(_ context.Context, op client.Op) (client.OpResponse, error) {
		resp := &client.TxnResponse{Succeeded: true}
		_, reads, _ := op.Txn()
		for range reads {
			resp.Responses = append(resp.Responses, &pb.ResponseOp{
				Response: &pb.ResponseOp_ResponseRange{ResponseRange: &pb.RangeResponse{}}})
		}
		return resp.OpResponse(), nil
	})
}

func TestATaskThatIsBackAlreadyIsAnErrorOnlyIfItWasNamed(t *testing.T) {
	var out strings.Builder
	a := frame.NewSession(&frame.Program{Stdout: &out}, &cobra.Command{Use: "cairn"})
	q := queue.Queue{Client: &client.Client{KV: emptyKV{}}, Name: "mails"}
	require.NoError(t, putBack(t.Context(), a, q, []string{"1", "2"}, true))
	require.Equal(t, "Put back 0 tasks.\n", out.String())
	require.ErrorIs(t, putBack(t.Context(), a, q, []string{"1", "2"}, false), queue.ErrNotAside)
}
