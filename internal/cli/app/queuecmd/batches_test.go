package queuecmd

import (
	"context"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// scriptedKV answers the transactions with its errors, and then takes them.
type scriptedKV struct {
	client.KV
	errs  []error
	tasks []string // of the transactions that it has taken
}

func (kv *scriptedKV) Txn(ctx context.Context) client.Txn {
	return client.NewTxn(ctx, func(_ context.Context, op client.Op) (client.OpResponse, error) {
		var err error
		if len(kv.errs) > 0 {
			err, kv.errs = kv.errs[0], kv.errs[1:]
		}
		if _, puts, _ := op.Txn(); err == nil {
			for _, put := range puts {
				kv.tasks = append(kv.tasks, string(put.ValueBytes()))
			}
		}
		return (&client.TxnResponse{Succeeded: true}).OpResponse(), err
	})
}

func TestWhatBecomesOfABatchAfterAnError(t *testing.T) {
	for _, c := range []struct {
		errs  []error
		added string
		note  string // empty for a success
	}{
		{[]error{rpctypes.ErrTooManyOps, rpctypes.ErrRequestTooLarge}, "abcd", ""},
		{[]error{context.DeadlineExceeded}, "", "The lines 1 to 5 are all added, or none"},
		{[]error{rpctypes.ErrTooManyOps, nil, rpctypes.ErrTimeout}, "ab", "The lines 4 to 5 are"},
		{[]error{rpctypes.ErrTooManyOps, nil, rpctypes.ErrNoSpace}, "ab", "tail -n +3"},
	} {
		var notes strings.Builder
		kv := &scriptedKV{errs: c.errs}
		q := queue.Queue{Client: &client.Client{KV: kv}, Name: "mails"}
		adder := &lineAdder{q: q, nextLine: 1,
			Session: frame.NewSession(&frame.Program{Stderr: &notes}, &cobra.Command{Use: "cairn"})}
		err := adder.add(t.Context(), allLines(t, strings.NewReader("a\nb\n\nc\nd\n")))
		require.Equal(t, c.note == "", err == nil, "%v: %v", c.errs, err)
		require.Equal(t, c.added, strings.ReplaceAll(strings.Join(kv.tasks, ""), "\n", ""), c.errs)
		require.EqualValues(t, len(c.added), adder.added, c.errs)
		require.Contains(t, notes.String(), c.note)
	}
}
