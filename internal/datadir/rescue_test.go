package datadir

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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
