package virtual_test

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/virtual"
)

// A member forgets its simple tokens when it restarts. Each kind of stream has to log in again.
func TestCairnsClientLogsInAgainForEachStream(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true, Voters: 1})
		m, ctx := c.Members[0], t.Context()
		k := c.Cairn(m.URL())
		lease, err := k.Grant(ctx, 600)
		require.NoError(t, err)
		put, err := k.Put(ctx, "key", "value")
		require.NoError(t, err)
		restart := func() {
			require.NoError(t, m.Stop())
			m.Start()
			require.NoError(t, m.Await())
		}

		restart()
		_, err = k.KeepAliveOnce(ctx, lease.ID)
		require.NoError(t, err)

		restart()
		renewals, err := k.KeepAlive(ctx, lease.ID)
		require.NoError(t, err)
		require.NotNil(t, <-renewals)

		restart()
		require.Len(t, (<-k.Watch(ctx, "key", client.WithRev(put.Header.Revision))).Events, 1)

		restart()
		snapshot, err := k.SnapshotWithVersion(ctx)
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, snapshot.Snapshot)
		require.NoError(t, err)
	})
}
