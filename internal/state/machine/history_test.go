package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestOnlyItsOwnCommandRaisesTheLevel(t *testing.T) {
	m := newTrio(t)
	require.NoError(t, m.do(rangeEntry(BeginHistory(history.Founded))))
	name := m.View().History.ID
	require.Equal(t, wire.Level3, m.View().Level(), "0.4.0 has written this command")
	require.NoError(t, m.do(rangeEntry(raiseToLevel4)))
	require.Equal(t, wire.Level4, m.View().Level())

	require.NoError(t, m.do(rangeEntry(RaiseLevel(history.Upgraded))))
	require.Equal(t, wire.Level5, m.reopened().View().Level())
	require.Equal(t, name, m.View().History.ID)

	require.NoError(t, m.do(rangeEntry(BeginHistory(history.Forced))))
	require.Equal(t, wire.Level5, m.View().Level())
	require.Contains(t, string(m.View().ForBackup()[engine.Cluster][sourceRecord]), `"level":3`,
		"a backup leads back to 0.4.0")
}

func TestAClusterWithoutAHistoryRisesInOneStep(t *testing.T) {
	m := newTrio(t)
	require.NoError(t, m.do(rangeEntry(RaiseLevel(history.Upgraded))))
	require.Equal(t, wire.Level5, m.View().Level())
	require.Equal(t, history.Upgraded, m.View().History.Kind)
}
