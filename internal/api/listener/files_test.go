package listener

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
)

// Clients, metrics and members have separate connection limits, so that none of them can use up the
// connections of the others.
func TestEachKindOfListenerHasItsOwnConnections(t *testing.T) {
	client, monitor, member := &Listener{}, &Listener{}, &Listener{}
	f := OpenFiles{Connections: 1000}
	f.LimitConnections([]*Listener{client}, []*Listener{monitor}, []*Listener{member},
		slog.New(slog.DiscardHandler))
	require.NotNil(t, client.places)
	require.NotNil(t, monitor.places)
	require.NotNil(t, member.places)
	require.NotSame(t, client.places, monitor.places)
	require.NotSame(t, client.places, member.places)
	require.NotSame(t, monitor.places, member.places)
}

func TestTooFewOpenFiles(t *testing.T) {
	_, err := divide(reservedFiles, 2)
	require.ErrorContains(t, err, "ulimit -n")
	f, err := divide(reservedFiles+1, 2)
	require.NoError(t, err)
	require.Equal(t, OpenFiles{Database: leastDatabaseFiles, Connections: 1}, f)
}

func TestDatabasesGetTheirFilesFromTheConnections(t *testing.T) {
	for databases, connections := range map[int]int{0: 524_138, 2: 491_530} {
		f, err := divide(524_288, databases)
		require.NoError(t, err)
		require.Equal(t, OpenFiles{Database: 16_384, Connections: connections}, f)
	}
}
