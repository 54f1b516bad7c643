package datadir

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

func databases(t *testing.T) *Databases {
	d := Dir{FS: vfstest.NewMemory(), Path: "data"}
	require.NoError(t, d.now().Create())
	return d.now().Databases(machine.Config{}, 0)
}

// A file that names a missing database must not cost the databases that exist.
func TestMissingDatabaseRemovesNoOther(t *testing.T) {
	d := databases(t)
	m, err := d.Open(0)
	require.NoError(t, err)
	require.NoError(t, m.Engine().Close())
	require.NoError(t, d.use(databaseName(7)))
	_, err = d.Open(0)
	require.ErrorContains(t, err, "db-0000000000000007 is missing")
	require.True(t, d.has(layout.FirstDatabase))
	require.False(t, d.has(databaseName(7)))

	require.NoError(t, d.use(layout.FirstDatabase))
	m, err = d.Open(0)
	require.NoError(t, err)
	require.NoError(t, m.Engine().Close())
}

// image brings a database to an index, and returns its content as a database file.
func image(t *testing.T, m *machine.Machine, index uint64) *bytes.Buffer {
	if m.Applied() < index {
		empty := &raftpb.Entry{Index: new(index), Term: new(uint64(1))}
		require.NoError(t, m.Apply([]*raftpb.Entry{empty}, &machine.Effects{}))
	}
	v := m.Engine().View()
	defer v.Release()
	plan, err := snapshot.Plan(context.Background(), v, snapshot.Options{All: true})
	require.NoError(t, err)
	var b bytes.Buffer
	_, err = plan.WriteTo(&b)
	require.NoError(t, err)
	return &b
}

// Closing a database deletes nothing: the log may already say that the next start needs it.
func TestReplacedDatabasesAreRemoved(t *testing.T) {
	d := databases(t)
	first, err := d.Open(0)
	require.NoError(t, err)
	second, err := d.Receive(context.Background(), 7, image(t, first, 7))
	require.NoError(t, err)
	require.NoError(t, d.Use(second))
	require.True(t, d.has(layout.FirstDatabase), "it is still open")
	require.NoError(t, d.Remove(first))
	require.False(t, d.has(layout.FirstDatabase))

	third, err := d.Receive(context.Background(), 9, image(t, second, 9))
	require.NoError(t, err)
	fourth, err := d.Receive(context.Background(), 9, image(t, second, 9))
	require.NoError(t, err, "a snapshot may come twice")
	require.NoError(t, d.Remove(third)) // raft did not want it
	require.False(t, d.has(databaseName(9)))
	require.NoError(t, fourth.Engine().Close())
	require.True(t, d.has(databaseName(9)+againSuffix))

	require.ErrorContains(t, d.Remove(second), "is in use")
	require.True(t, d.has(databaseName(7)), "the next start opens it")
}

// The log continues a snapshot from its index. A sender that fails may send a database that is
// further.
func TestASnapshotMustBeAtItsIndex(t *testing.T) {
	d := databases(t)
	first, err := d.Open(0)
	require.NoError(t, err)
	_, err = d.Receive(context.Background(), 7, image(t, first, 8))
	require.ErrorContains(t, err, "the snapshot is for index 7, but its database is at 8")
	require.False(t, d.has(databaseName(7)))
	require.NoError(t, first.Engine().Close())
}

// A heal has put a newer database into use than the log begins with. A start must not go back to
// the one of the last snapshot, which was corrupt.
func TestHealedDatabaseIsKept(t *testing.T) {
	d := databases(t)
	first, err := d.Open(0)
	require.NoError(t, err)
	for _, index := range []uint64{7, 9} {
		m, err := d.Receive(context.Background(), index, image(t, first, index))
		require.NoError(t, err)
		require.NoError(t, d.Use(m))
		require.NoError(t, m.Engine().Close())
	}
	require.NoError(t, first.Engine().Close())
	_, err = d.Open(10)
	require.ErrorContains(t, err, "older (index 9) than the log")
	name, err := d.current()
	require.NoError(t, err)
	require.Equal(t, databaseName(9), name)
	require.True(t, d.has(databaseName(7)), "a start that fails deletes nothing")
	m, err := d.Open(0)
	require.NoError(t, err)
	require.False(t, d.has(databaseName(7)))
	require.NoError(t, m.Engine().Close())
}

// The source of a heal may lag behind the index of the database that the heal replaces.
func TestHealFromALaggingMemberIsKept(t *testing.T) {
	d := databases(t)
	first, err := d.Open(0)
	require.NoError(t, err)
	defer first.Engine().Close()
	var healed string
	images := map[uint64]io.Reader{7: image(t, first, 7), 9: image(t, first, 9)}
	for _, index := range []uint64{9, 7} {
		m, err := d.Receive(t.Context(), index, images[index])
		require.NoError(t, err)
		require.NoError(t, d.Use(m))
		require.NoError(t, m.Engine().Close())
		healed = nameOf(m)
	}
	name, _, err := d.next(9)
	require.NoError(t, err)
	require.Equal(t, healed, name)
}

// In a quiet cluster, a heal brings a database for the index that the one in use was made for.
func TestHealAtTheSameIndex(t *testing.T) {
	d := databases(t)
	last, err := d.Open(0)
	require.NoError(t, err)
	for range 4 {
		m, err := d.Receive(context.Background(), 7, image(t, last, 7))
		require.NoError(t, err)
		require.NoError(t, d.Use(m))
		require.NoError(t, d.Remove(last))
		name, err := d.current()
		require.NoError(t, err)
		names, err := d.fs.List(d.dir.now().Home)
		require.NoError(t, err)
		require.Equal(t, []string{layout.CurrentFile, name}, names)
		last = m
	}
}

// What could not be deleted is deleted by the next start.
func TestRemovalIsTriedAgain(t *testing.T) {
	faults := vfstest.NewFaults(vfstest.NewMemory(), 1)
	dir := Dir{FS: faults, Path: "data"}
	require.NoError(t, dir.now().Create())
	d := dir.now().Databases(machine.Config{}, 0)
	first, err := d.Open(0)
	require.NoError(t, err)
	// The rules are for what Remove does alone: the engine works beside it.
	for path, op := range map[string]vfstest.Op{"/" + layout.CurrentFile: vfstest.OpOpen,
		"/db-": vfstest.OpRemove} {
		m, err := d.Receive(context.Background(), 7, image(t, first, 7))
		require.NoError(t, err)
		faults.Add(vfstest.Rule{Op: op, Path: path, Err: syscall.EIO})
		require.ErrorIs(t, d.Remove(m), syscall.EIO)
		faults.Clear()
		names, err := d.fs.List(d.dir.now().Home)
		require.NoError(t, err)
		require.Greater(t, len(names), 1, "the database is still there")
	}
	require.NoError(t, first.Engine().Close())
	first, err = d.Open(0)
	require.NoError(t, err)
	names, err := d.fs.List(d.dir.now().Home)
	require.NoError(t, err)
	require.Equal(t, []string{layout.FirstDatabase}, names)
	require.NoError(t, first.Engine().Close())
}

// A start may fail, or be killed, when the data directory is there and its name is not durable yet.
func TestDataDirectorySurvivesAPowerLossAfterASecondStart(t *testing.T) {
	disk := vfstest.NewMemory()
	faults := vfstest.NewFaults(disk, 1)
	dir := Dir{FS: faults, Path: "var/data"}
	faults.Add(vfstest.Rule{Op: vfstest.OpSyncDir, Err: syscall.EIO})
	require.Error(t, dir.now().Create())
	require.NoError(t, disk.MkdirAll("var/data/member", vfs.DirMode))
	faults.Clear()
	require.NoError(t, dir.now().Create())
	require.NoError(t, dir.CreateLog(1, 2, nil, wal.Options{}))
	require.True(t, Dir{FS: disk.Crash(1, vfstest.Loss{}), Path: "var/data"}.now().HasLog)
}

// A database that cannot be opened must not cost the others, which may be all that is left.
func TestDamagedDatabaseRemovesNoOther(t *testing.T) {
	d := databases(t)
	first, err := d.Open(0)
	require.NoError(t, err)
	m, err := d.Receive(context.Background(), 7, image(t, first, 7))
	require.NoError(t, err)
	require.NoError(t, d.Use(m))
	require.NoError(t, errors.Join(first.Engine().Close(), m.Engine().Close()))
	files, err := d.fs.List(d.path(databaseName(7)))
	require.NoError(t, err)
	for _, f := range files {
		if strings.HasPrefix(f, "MANIFEST") {
			require.NoError(t, d.fs.Remove(d.fs.PathJoin(d.path(databaseName(7)), f)))
		}
	}
	_, err = d.Open(0)
	require.Error(t, err)
	require.True(t, d.has(layout.FirstDatabase))
}

// What a flush has made durable is there after a power loss that follows the first start.
func TestFirstDatabaseSurvivesAPowerLoss(t *testing.T) {
	disk := vfstest.NewMemory()
	dir := Dir{FS: disk, Path: "data"}
	require.NoError(t, dir.now().Create())
	me := cluster.Member{ID: 1, PeerURLs: []string{"http://a:1"}}
	require.NoError(t, dir.CreateLog(1, 2, []cluster.Member{me}, wal.Options{}))
	log, rec, err := dir.OpenLog(wal.Options{})
	require.NoError(t, err)
	m, err := dir.now().Databases(machine.Config{}, 0).Open(0)
	require.NoError(t, err)
	require.NoError(t, m.Apply(rec.Entries, &machine.Effects{}))
	require.NoError(t, m.Engine().Flush())
	conf := &raftpb.ConfState{Voters: []uint64{1}}
	require.NoError(t, log.Mark(wal.Mark{Index: 1, Term: 1, ConfState: conf}))
	require.NoError(t, log.Release(1))

	dir.FS = disk.Crash(1, vfstest.Loss{})
	_, rec, err = dir.OpenLog(wal.Options{})
	require.NoError(t, err)
	require.EqualValues(t, 1, rec.Start.Index)
	_, err = dir.now().Databases(machine.Config{}, 0).Open(rec.Start.Index)
	require.NoError(t, err)
}
