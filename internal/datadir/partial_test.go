package datadir

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

func streamOf(t *testing.T, e engine.Engine) []byte {
	v := e.View()
	defer v.Release()
	var b bytes.Buffer
	form := snapshot.Form{Stream: true}
	require.NoError(t, snapshot.WriteState(t.Context(), &b, v, form))
	return b.Bytes()
}

// withPuts returns the engine of a machine that has applied n puts of 50 KB.
func withPuts(t *testing.T, n uint64) engine.Engine {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	for i := range n {
		put, err := proto.Marshal(
			&pb.PutRequest{Key: fmt.Append(nil, i), Value: make([]byte, 50_000)})
		require.NoError(t, err)
		entry := &raftpb.Entry{Index: new(i + 1), Term: new(uint64(1)),
			Data: wire.AppendCommand(nil, &wire.Command{ID: i + 1, Kind: wire.KindPut, Body: put})}
		require.NoError(t, m.Apply([]*raftpb.Entry{entry}, &machine.Effects{}))
	}
	return m.Engine()
}

func TestAnInterruptedStreamLeavesNothing(t *testing.T) {
	d, stream := databases(t), streamOf(t, withPuts(t, 20))
	_, err := d.Receive(t.Context(), 20, bytes.NewReader(stream[:len(stream)-1]))
	require.ErrorIs(t, err, snapshot.ErrInterrupted)
	require.False(t, d.has(partialDatabase))
	m, err := d.Receive(t.Context(), 20, bytes.NewReader(stream))
	require.NoError(t, err)
	require.True(t, bytes.Equal(stream, streamOf(t, m.Engine())))
	require.NoError(t, m.Engine().Close())
}

func TestAStartDeletesThePartialDatabaseOfFormat1(t *testing.T) {
	d := databases(t)
	require.NoError(t, d.fs.MkdirAll(d.path("db-partial.tmp"), vfs.DirMode))
	require.NoError(t, vfs.WriteFile(d.fs, d.path("db-partial.progress"), make([]byte, 26)))
	m, err := d.Open(0)
	require.NoError(t, err)
	require.NoError(t, m.Engine().Close())
	require.False(t, d.has("db-partial.tmp") || d.has("db-partial.progress"))
}
