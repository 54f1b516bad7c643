package v3

import (
	"context"
	"runtime"
	"testing"
	"weak"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// backup is both ends of a call of Snapshot.
type backup struct {
	*member
	pb.Maintenance_SnapshotServer
	t     *testing.T
	state weak.Pointer[machine.View]
}

func (b *backup) Snapshot(context.Context) (engine.View, *machine.View, error) {
	state := new(*b.View())
	b.state = weak.Make(state)
	return mem.New().View(), state, nil
}

func (b *backup) Context() context.Context        { return b.t.Context() }
func (b *backup) Send(*pb.SnapshotResponse) error { return nil }

func (b *backup) SendMsg(any) error {
	runtime.GC()
	require.True(b.t, b.state.Value() == nil)
	return nil
}

func newBackup(t *testing.T) (*backup, *maintenanceServer) {
	b := &backup{member: newMember(t), t: t}
	return b, &maintenanceServer{Maintenance: b, service: &service{Member: b,
		cfg: Config{Metrics: NewMetrics(prometheus.NewRegistry(), false)}}}
}

// A backup can take many minutes. An old view holds as much memory as the member may use for keys.
func TestABackupKeepsNoView(t *testing.T) {
	b, s := newBackup(t)
	require.NoError(t, s.Snapshot(nil, b))
}

// nestedBackup asks for the next backup before it takes the last response.
type nestedBackup struct {
	*backup
	server *maintenanceServer
	depth  int // number of backups that have come so far
}

func (b *nestedBackup) SendMsg(any) error { return nil }

func (b *nestedBackup) Send(*pb.SnapshotResponse) error {
	b.depth++
	require.LessOrEqual(b.t, b.depth, maxBackups)
	return b.server.Snapshot(nil, b)
}

func TestRunningBackupsAreBounded(t *testing.T) {
	b, s := newBackup(t)
	for range 2 {
		nested := &nestedBackup{backup: b, server: s}
		require.ErrorIs(t, s.Snapshot(nil, nested), tooManyBackups(maxBackups))
		require.Equal(t, maxBackups, nested.depth)
	}
}
