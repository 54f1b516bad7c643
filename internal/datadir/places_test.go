package datadir

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestTakeOverInPlaceWithTheLogInMember(t *testing.T) {
	d := Dir{Path: "/data", WALPath: "/data/member"}
	d.FS = volumes{withEtcd(t, etcds[0], d.WALPath), []string{"/data/member"}}
	_, err := takeOver(t, d, smallLog)
	require.NoError(t, err)
	require.True(t, d.now().HasDatabase)
	require.Equal(t, 40, running(t, d).KV.Keys())
}

// The upgrade from 0.4.0 makes the container anew, so nothing has marked the files of the etcd.
func TestALaterLogShowsAnEarlierTakeOver(t *testing.T) {
	d, fs := inFormat1(t, "/disk/wal")
	d.FS = volumes{fs, []string{"/data/member"}}
	deleting("/data/cairn", "/data/proxy")(t, d)
	_, err := takeOver(t, d, smallLog)
	require.ErrorContains(t, err, "were taken over before")
	_, err = takeOver(t, d, choosing(Again))
	require.NoError(t, err)
	require.Equal(t, 40, running(t, d).KV.Keys())
	require.True(t, hasLog(fs, "/disk/wal/cairn.old"))
}

// 0.4.0 has moved the link into member/, where it leads nowhere.
func TestFilesBehindARelativeLinkGetTheMark(t *testing.T) {
	root := t.TempDir()
	d := Dir{FS: vfs.OS(), Path: root + "/data"}
	require.NoError(t, d.now().Create())
	require.NoError(t, MakeDir(d.FS, root+"/volume/snap"))
	require.NoError(t, vfs.WriteFile(d.FS, root+"/volume/snap/db", nil))
	require.NoError(t, os.Symlink("../volume", d.now().Home+"/"+layout.EtcdAside))
	require.NoError(t, (&Start{dir: d.now()}).warnOfOtherDisks())
	require.FileExists(t, root+"/volume/snap/"+takenMark)
}

// decided returns a take-over in place that has ended right after its decision.
func decided(t *testing.T) Dir {
	d := Dir{Path: "/data", WALPath: "/disk/wal"}
	d.FS = volumes{withEtcd(t, etcds[0], d.WALPath), []string{"/data/member"}}
	s, err := d.Examine(t.Context(), smallLog)
	require.NoError(t, err)
	require.NoError(t, s.takeover.commit())
	s.Close()
	require.NoError(t, d.FS.Rename(d.etcdSnap(), d.ready()+"/etcd.old/snap"))
	return d
}

func TestAnInterruptedSwitchGuessesNothing(t *testing.T) {
	d := decided(t)
	etcdFails(t, d)
	_, err := takeOver(t, d, smallLog)
	require.ErrorContains(t, err, "another server has made a database")
	deleting(d.etcdSnap())(t, d) // as the error says
	_, err = takeOver(t, Dir{FS: d.FS, Path: d.Path}, smallLog)
	require.ErrorContains(t, err, "the same --wal-dir")
	_, err = takeOver(t, d, smallLog)
	require.NoError(t, err)
	require.Equal(t, 40, running(t, d).KV.Keys())
}

// stopsAt fails each change from the rename or the deletion of one path on, as after a kill.
type stopsAt struct {
	volumes
	path    string
	stopped bool
}

func (s *stopsAt) unless(path string, change func() error) error {
	if s.stopped = s.stopped || strings.HasSuffix(path, s.path); s.stopped {
		return syscall.EIO
	}
	return change()
}

func (s *stopsAt) Rename(from, to string) error {
	return s.unless(from, func() error { return s.volumes.Rename(from, to) })
}

func (s *stopsAt) Remove(name string) error {
	return s.unless(name, func() error { return s.volumes.Remove(name) })
}

func (s *stopsAt) RemoveAll(name string) error {
	return s.unless(name, func() error { return s.volumes.RemoveAll(name) })
}

// offerOn returns new volumes, and the restore of an offer for them.
func offerOn(t *testing.T, points ...string) (volumes, Restoration) {
	fs, _ := withBackup(t)
	for _, point := range points {
		require.NoError(t, MakeDir(fs, point))
	}
	r := restoration(newMembers("a")...)
	r.Offer = true
	return volumes{fs, points}, r
}

func TestNoOfferWithoutItsDatabase(t *testing.T) {
	fs, r := offerOn(t, "/data/member")
	d := Dir{FS: &stopsAt{volumes: fs, path: "member.tmp/db"}, Path: "/data"}
	_, err := d.Restore(t.Context(), r)
	require.ErrorIs(t, err, syscall.EIO)
	d.FS = fs
	require.True(t, d.now().HasOffer)
	_, err = d.Offer()
	require.ErrorContains(t, err, "was interrupted")
}

func TestAFailedRestoreKeepsTheLogOfAnOffer(t *testing.T) {
	fs, r := offerOn(t, "/data/member")
	d := Dir{FS: &stopsAt{volumes: fs, path: "member/member.tmp"}, Path: "/data"}
	_, err := d.Restore(t.Context(), r)
	require.ErrorIs(t, err, syscall.EIO)

	faults := vfstest.NewFaults(fs.FS, 1)
	faults.Add(vfstest.Rule{Op: vfstest.OpMkdir, Path: "member.tmp/db", Err: syscall.ENOSPC})
	d.FS = volumes{faults, fs.points}
	_, err = d.Restore(t.Context(), r)
	require.ErrorIs(t, err, syscall.ENOSPC)
	d.FS = fs
	require.True(t, d.now().HasOffer && d.now().HasLog)
	require.Equal(t, 30, running(t, d).KV.Keys())
}

// The volume at member/wal was mounted after the restore, and has the log of a member.
func TestAnOfferSparesAUsedLogOnAVolume(t *testing.T) {
	fs, r := offerOn(t, "/data/member/wal")
	d := Dir{FS: fs, Path: "/data"}
	_, err := d.Restore(t.Context(), r)
	require.NoError(t, err)
	logPuts(t, d, "since")
	require.ErrorContains(t, d.DropOffer(), "a member has used it")
	require.True(t, d.now().HasLog)
}
