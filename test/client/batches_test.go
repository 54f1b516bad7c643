package client_test

import (
	"fmt"
	"iter"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/wire"
)

func TestABatchHasAWholeTransaction(t *testing.T) {
	s := cairntest.New(t)
	writer := s.Client()
	var w wire.Wire
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint()},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(w.Dial)}})
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	commit := func(ops ...client.Op) int64 {
		resp, err := writer.Txn(soon(t)).Then(ops...).Commit()
		require.NoError(t, err)
		return resp.Header.Revision
	}
	next, stop := iter.Pull2(client.Table[int]{Client: c, Prefix: "t/"}.FollowBatches(soon(t)))
	defer stop()
	expect := func(revision int64, want ...string) {
		t.Helper()
		batch, err, _ := next()
		require.NoError(t, err)
		var got []string
		for _, ch := range batch.Changes {
			if ch.Deleted {
				got = append(got, "deleted "+ch.Key)
			} else {
				got = append(got, fmt.Sprint(ch.Key, "=", ch.Value))
			}
		}
		for _, invalid := range batch.Invalid {
			got = append(got, "invalid "+invalid.Key)
		}
		require.Equal(t, want, got)
		require.Equal(t, revision, batch.Revision)
	}
	expect(1)

	// The watch has not begun yet, so one response has both revisions.
	first := commit(client.OpPut("t/a", "1"), client.OpPut("t/b", "1"))
	second := commit(client.OpPut("t/a", "2"), client.OpDelete("t/b"), client.OpPut("t/c", "x"))
	expect(first, "a=1", "b=1")
	expect(second, "a=2", "deleted b", "invalid t/c")

	w.Cut()
	commit(client.OpPut("t/a", "3"), client.OpPut("t/b", "3"))
	commit(client.OpDelete("t/c"))
	last := commit(client.OpPut("t/b", "4"))
	_, err = writer.Compact(soon(t), last)
	require.NoError(t, err)
	w.Mend()
	expect(last, "a=3", "b=4", "deleted c")
}

func TestTheFirstBatchHasAllPages(t *testing.T) {
	c := cairntest.New(t).Client()
	all := fill(t, c, 350)
	table := client.Table[string]{Client: c, Prefix: "p/"}
	next, stop := iter.Pull2(table.FollowBatches(soon(t)))
	defer stop()
	batch, err, _ := next()
	require.NoError(t, err)
	require.Len(t, batch.Changes, len(all))
}
