package datadir

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

func rescueOf(t *testing.T, d Dir, path string) (Dir, *Restored, error) {
	to, r := Dir{FS: d.FS, Path: "/new/data"}, restoration(newMembers("b")...)
	r.File, r.WALDir = path, d.WALPath
	done, err := to.Restore(t.Context(), r)
	return to, done, err
}

func TestRescue(t *testing.T) {
	_, used := usedMember(t)
	for name, tc := range map[string]struct {
		change func(*testing.T, Dir)
		path   string
		keys   int
		says   string
	}{
		"sound":             {deleting(), "/data", 36, "up to 4, and the log has added 3"},
		"lost log":          {deleting("/data/member/wal"), "/data/member/db", 33, "is no log"},
		"older log":         {oldLog, "/data/member", 33, "after revision 36 may be missing"},
		"old entry damaged": {spoiling("key-3"), "/data", 36, "The log is damaged"},
		"new entry damaged": {spoiling("key-6"), "/data", 34, "entries 6 to 7 are lost"},
	} {
		t.Run(name, func(t *testing.T) {
			d := Dir{FS: durable(used), Path: "/data"}
			tc.change(t, d)
			before := contents(t, d.FS, "/data")
			to, done, err := rescueOf(t, d, tc.path)
			require.NoError(t, err)
			notes := strings.Join(done.Notes, " ")
			require.Contains(t, notes, tc.says)
			require.Equal(t, name != "sound", strings.Contains(notes, "may be missing"))
			require.Equal(t, before, contents(t, d.FS, "/data"))
			require.NoError(t, Verify(io.Discard, to))
			v := running(t, to)
			require.Equal(t, tc.keys, v.KV.Keys())
			require.Equal(t, 1, v.Leases.Len())
			require.Equal(t, newMembers("b"), v.Cluster.Members())
		})
	}
}

func TestRescueWithALogElsewhere(t *testing.T) {
	d, _ := inFormat1(t, "/disk/wal")
	log, _, err := d.OpenLog(smallLog.Log)
	require.NoError(t, err)
	_, _, err = rescueOf(t, d, d.Path)
	require.ErrorContains(t, err, "stop the member")
	require.NoError(t, log.Close())
	_, done, err := rescueOf(t, d, d.Path)
	require.NoError(t, err)
	require.Equal(t, 41, done.Keys)
}

func TestACompleteLogReplacesADamagedDatabase(t *testing.T) {
	d, members := Dir{FS: vfstest.NewMemory(), Path: "/data"}, newMembers("a")
	require.NoError(t, d.CreateLog(members[0].ID, 7, members, smallLog.Log))
	for i := range 10 {
		logPuts(t, d, fmt.Sprint(i, strings.Repeat("k", 1000)))
	}
	log, rec, err := d.OpenLog(smallLog.Log)
	require.NoError(t, err)
	m, err := d.now().Databases(machine.Config{}, 0).Open(0)
	require.NoError(t, err)
	require.NoError(t, m.Replay(rec.Entries))
	require.NoError(t, errors.Join(m.Engine().Flush(), m.Engine().Close()))
	mark := wal.Mark{Index: m.Applied(), Term: 1, ConfState: m.View().Cluster.ConfState()}
	require.NoError(t, errors.Join(log.Mark(mark), log.Release(mark.Index), log.Close()))
	require.True(t, exists(d.FS, firstSegment+".old"))
	editing(".sst", func(b []byte) []byte {
		b[5] ^= 1
		return b
	})(t, d)

	_, err = takeOver(t, d, smallLog)
	require.ErrorContains(t, err, `"cairn restore /data --data-dir NEW-DIR" makes the database`)
	to, done, err := rescueOf(t, d, d.Path)
	require.NoError(t, err)
	require.Len(t, done.Notes, 1)
	require.Contains(t, done.Notes[0], "The log has all 11 entries")
	require.Equal(t, 10, running(t, to).KV.Keys())

	deleting(to.Path)(t, d)
	losing("/0000000000000001-")(t, d)
	_, _, err = rescueOf(t, d, d.Path)
	require.ErrorContains(t, err, "cannot be read")
}

// besideAnOlderLog returns a member with three keys. Its log begins at entry 1, and has one key.
func besideAnOlderLog(t *testing.T) (Dir, *vfstest.Faults) {
	fs, members := vfstest.NewFaults(vfstest.NewMemory(), 1), newMembers("a")
	d := Dir{FS: fs, Path: "/data"}
	require.NoError(t, d.CreateLog(members[0].ID, 7, members, smallLog.Log))
	logPuts(t, d, "a")
	require.NoError(t, vfs.Copy(fs, firstSegment, "/old.wal"))
	logPuts(t, d, "b", "c")
	rec, err := wal.Load(fs, d.now().Log)
	require.NoError(t, err)
	m, err := d.now().Databases(machine.Config{}, 0).Open(0)
	require.NoError(t, err)
	require.NoError(t, m.Replay(rec.Entries))
	require.NoError(t, errors.Join(m.Engine().Flush(), m.Engine().Close()))
	oldLog(t, d)
	return d, fs
}

func TestARescueDoesNotGiveADatabaseUpForOneFailedRead(t *testing.T) {
	d, fs := besideAnOlderLog(t)
	fs.Add(vfstest.Rule{Op: vfstest.OpOpen, Path: "/data/member/db/MANIFEST", Times: 1,
		Err: syscall.EIO})
	_, done, err := rescueOf(t, d, d.Path)
	require.NoError(t, err)
	require.Equal(t, 3, done.Keys)
}

func TestALackOfDescriptorsIsNoReasonForARescue(t *testing.T) {
	for _, path := range []string{"/data/member/db/0", firstSegment} {
		d, fs := besideAnOlderLog(t)
		fs.Add(vfstest.Rule{Op: vfstest.OpOpen, Path: path, Err: syscall.EMFILE})
		_, _, err := rescueOf(t, d, d.Path)
		require.ErrorIs(t, err, syscall.EMFILE, path)
		_, err = takeOver(t, d, smallLog)
		require.ErrorIs(t, err, syscall.EMFILE, path)
		require.NotContains(t, err.Error(), "restore", path)
	}
}

func TestARescueTakesNoLogThatIsBehindTheDatabase(t *testing.T) {
	d, fs := besideAnOlderLog(t)
	r, err := openRescue(fs, d.Path, "")
	require.NoError(t, err)
	defer r.close()
	// The caches have all of this small database, so the image has to report the damage.
	fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: "/image", Times: 1,
		Err: &engine.Damage{Cause: io.EOF}})
	_, err = r.save(t.Context(), "/image")
	require.True(t, engine.IsDamage(err), err)
}
