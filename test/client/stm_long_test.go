//go:build long

package client_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
)

// What another client changes while the function runs makes it run again, depending on the
// isolation.
func TestIsolation(t *testing.T) {
	c := cairntest.New(t).Client()
	for _, tc := range []struct {
		name    string
		level   concurrency.Isolation
		changes string // the key that another client changes after the first read
		runs    int
		second  string // what the last run reads of b, after the change of a and b
	}{
		{"snapshot, a key that was read", concurrency.SerializableSnapshot, "a", 2, "0"},
		{"snapshot, a key that is written", concurrency.SerializableSnapshot, "w", 2, "0"},
		{"snapshot, another key", concurrency.SerializableSnapshot, "x", 1, "0"},
		{"serializable, a key that is written", concurrency.Serializable, "w", 1, "0"},
		{"serializable, a key that was read", concurrency.Serializable, "a", 2, "0"},
		{"serializable, a key that is read later", concurrency.Serializable, "b", 2, "1"},
		{"repeatable, a key that is read later", concurrency.RepeatableReads, "b", 1, "1"},
		{"committed, a key that was read", concurrency.ReadCommitted, "a", 1, "0"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := c.Txn(soon(t)).Then(client.OpPut("a", "0"), client.OpPut("b", "0"),
				client.OpPut("w", "0"), client.OpPut("x", "0")).Commit()
			require.NoError(t, err)
			runs, second := 0, ""
			_, err = concurrency.NewSTM(c, func(s concurrency.STM) error {
				runs++
				s.Get("a")
				if runs == 1 {
					_, err := c.Put(soon(t), tc.changes, "1")
					require.NoError(t, err)
				}
				second = s.Get("b")
				s.Put("w", "2")
				require.Equal(t, "2", s.Get("w"), "it sees its own write")
				return nil
			}, concurrency.WithIsolation(tc.level))
			require.NoError(t, err)
			require.Equal(t, tc.runs, runs)
			require.Equal(t, tc.second, second)
		})
	}
}

func TestSTMEnds(t *testing.T) {
	c := cairntest.New(t).Client()
	ctx, cancel := context.WithCancel(soon(t))
	_, err := concurrency.NewSTM(c, func(s concurrency.STM) error {
		cancel()
		s.Get("a")
		t.Error("a failed read does not return")
		return nil
	}, concurrency.WithAbortContext(ctx))
	require.ErrorIs(t, err, context.Canceled)
	require.PanicsWithValue(t, "mine", func() {
		_, _ = concurrency.NewSTM(c, func(concurrency.STM) error { panic("mine") })
	})
	no := errors.New("no")
	_, err = concurrency.NewSTM(c, func(s concurrency.STM) error { s.Put("a", "1"); return no })
	require.Equal(t, no, err)
	resp, err := c.Get(soon(t), "a")
	require.NoError(t, err)
	require.Empty(t, resp.Kvs)
}

// The revision of the reads may be compacted while the function runs.
func TestSTMOverACompaction(t *testing.T) {
	c := cairntest.New(t).Client()
	runs := 0
	_, err := concurrency.NewSTM(c, func(s concurrency.STM) error {
		runs++
		s.Get("a")
		if runs == 1 {
			resp, err := c.Put(soon(t), "x", "")
			require.NoError(t, err)
			_, err = c.Compact(soon(t), resp.Header.Revision)
			require.NoError(t, err)
		}
		s.Put("c", s.Get("b"))
		return nil
	}, concurrency.WithPrefetch("a"))
	require.NoError(t, err)
	require.Equal(t, 2, runs)
}
