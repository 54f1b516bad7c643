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

func streamOf(t *testing.T, e engine.Engine, resume ...byte) []byte {
	v := e.View()
	defer v.Release()
	var b bytes.Buffer
	form := snapshot.Form{Stream: true, Resume: resume}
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

// The first transfer lacks only its last byte. Then the member restarts, and gets a later snapshot.
func TestPartialDatabase(t *testing.T) {
	claim := func(rev int64) func(*Databases) error {
		return func(d *Databases) error {
			return d.writeProgress(Progress{20, wire.AppendRevKey(nil, wire.Rev{Main: rev}, false)})
		}
	}
	first, later := streamOf(t, withPuts(t, 20)), withPuts(t, 30)
	for _, tc := range []struct {
		name string
		then func(*Databases) error
		sent []int // whole records in each further transfer; the last one succeeds
	}{
		{"nothing", func(*Databases) error { return nil }, []int{10}},
		{"the progress is old", claim(12), []int{20}},
		{"the progress claims too much", claim(27), []int{5, 30}},
		{"it is removed", (*Databases).RemovePartial, []int{30}},
		{"the progress is empty", func(d *Databases) error {
			return vfs.WriteFile(d.fs, d.path(progressFile), nil)
		}, []int{30}},
		{"its files are garbage", func(d *Databases) error {
			names, err := d.fs.List(d.path(partialDatabase))
			for _, n := range names {
				require.NoError(t, vfs.WriteFile(d.fs, d.path(partialDatabase+"/"+n), first[:99]))
			}
			return err
		}, []int{10, 30}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d := databases(t)
			_, err := d.Receive(t.Context(), 20, bytes.NewReader(first[:len(first)-1]))
			require.ErrorIs(t, err, snapshot.ErrInterrupted)
			require.NoError(t, tc.then(d))

			d = d.dir.Databases(machine.Config{}, 0)
			m, err := d.Open(0)
			require.NoError(t, err)
			require.NoError(t, m.Engine().Close())
			for i, want := range tc.sent {
				stream := streamOf(t, later, d.Progress().Next...)
				require.Equal(t, want, len(stream)/50_000)
				m, err = d.Receive(t.Context(), 30, bytes.NewReader(stream))
				require.Equal(t, i == len(tc.sent)-1, err == nil, "%v", err)
			}
			defer m.Engine().Close()
			require.True(t, bytes.Equal(streamOf(t, later), streamOf(t, m.Engine())))
			require.False(t, d.exists(partialDatabase) || d.exists(progressFile))
			require.Zero(t, d.Progress())
		})
	}
}
