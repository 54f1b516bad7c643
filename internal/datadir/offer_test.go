package datadir

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

func TestOnlyAnOfferIsDropped(t *testing.T) {
	const body = `{"cluster":7,"me":1,"members":[{"id":1,"peerURLs":["u"],"name":"a"}],` +
		`"data":"0000000000000009","archive":true}` + "\n"
	want := cluster.Offer{Cluster: 7, Me: 1, Data: 9, Archive: true,
		Members: []cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{"u"}}}}
	d := Dir{Path: t.TempDir(), WALPath: filepath.Join(t.TempDir(), "log")}
	require.NoError(t, os.Mkdir(d.WALPath, 0o700))
	require.NoError(t, os.MkdirAll(filepath.Join(d.now().Home, layout.FirstDatabase), 0o700))
	head := fmt.Sprintf("cairn offer 1 %q\n", d.WALPath)
	require.NoError(t, d.now().saveOffer(d.now().Home, want))
	saved, err := os.ReadFile(d.now().offerPath())
	require.NoError(t, err)
	require.Equal(t, head+body, string(saved))
	got, err := d.Offer()
	require.NoError(t, err)
	require.Equal(t, &want, got)

	other := Dir{Path: d.Path, WALPath: t.TempDir()}
	require.ErrorContains(t, other.DropOffer(), "another --wal-dir")
	require.DirExists(t, other.WALPath)

	require.NoError(t, d.AcceptOffer())
	require.NoError(t, d.DropOffer())
	require.DirExists(t, d.WALPath)
	require.False(t, d.now().Empty())

	require.NoError(t, d.putMemberFile(offerFile, "cairn offer 2\n"))
	_, err = d.Offer()
	require.ErrorContains(t, err, "unknown version")

	require.NoError(t, d.putMemberFile(offerFile, head+"dropped\n")) // as after a crash
	got, err = d.Offer()
	require.NoError(t, err)
	require.Nil(t, got)
	require.NoError(t, d.refusal(layout.RestoreOnly))
}

// The volume of the log may be mounted after the restore has run.
func TestAnOfferTakesNoUsedLogWithIt(t *testing.T) {
	for term, used := range map[uint64]bool{machine.FoundingTerm: false, 5: true} {
		d := Dir{Path: t.TempDir(), WALPath: filepath.Join(t.TempDir(), "log")}
		require.NoError(t, os.Mkdir(d.now().Home, 0o700))
		require.NoError(t, d.now().saveOffer(d.now().Home, cluster.Offer{Cluster: 7, Me: 1}))
		log, err := wal.CreateFrom(d.fs(), d.WALPath, wal.Metadata{NodeID: 1, ClusterID: 7},
			wal.Beginning{Short: true, State: &raftpb.HardState{Term: &term}}, wal.Options{})
		require.NoError(t, err)
		require.NoError(t, log.Close())

		err = d.DropOffer()
		require.Equal(t, used, d.now().HasLog)
		require.Equal(t, used, err != nil, err)
		offer, err := d.Offer()
		require.NoError(t, err)
		require.Equal(t, used, offer != nil)
	}
}

func TestAnOfferTakesNoUsedLogBehindALink(t *testing.T) {
	d, volume := Dir{Path: t.TempDir()}, filepath.Join(t.TempDir(), "log")
	require.NoError(t, os.Mkdir(d.now().Home, 0o700))
	require.NoError(t, d.now().saveOffer(d.now().Home, cluster.Offer{}))
	used := wal.Beginning{
		Short: true,
		State: &raftpb.HardState{Term: new(uint64(5))},
	}
	log, err := wal.CreateFrom(d.fs(), volume, wal.Metadata{NodeID: 1}, used, wal.Options{})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	require.NoError(t, os.Symlink(volume, d.now().Log))

	require.ErrorContains(t, d.DropOffer(), "a member has used it")
	require.True(t, d.now().HasLog)
}

func TestADamagedBackupReplacesNoOffer(t *testing.T) {
	d := Dir{Path: t.TempDir()}
	require.NoError(t, os.MkdirAll(filepath.Join(d.now().Home, layout.FirstDatabase), 0o700))
	require.NoError(t, d.now().saveOffer(d.now().Home, cluster.Offer{Cluster: 7, Me: 1}))
	damaged := filepath.Join(t.TempDir(), "backup.db")
	require.NoError(t, os.WriteFile(damaged, []byte("half a download"), 0o600))
	for _, source := range []string{damaged, damaged + ".missing", t.TempDir()} {
		_, err := d.Restore(t.Context(), Restoration{File: source, Offer: true})
		require.Error(t, err)
		offer, err := d.Offer()
		require.NoError(t, err)
		require.NotNil(t, offer, source)
	}
}

func TestAnArchiveReplacesAnOfferOnlyAfterItWasRead(t *testing.T) {
	for _, log := range []string{"", filepath.Join(t.TempDir(), "log")} {
		d := Dir{Path: t.TempDir(), WALPath: log}
		restore := func(id cluster.ID, fault error) error {
			_, err := d.Restore(t.Context(), Restoration{Me: 1, Offer: true,
				Members: []cluster.Member{{ID: 1, PeerURLs: []string{"u"}}},
				Replay: func(_ context.Context, _ string, eng engine.Engine) (Replayed, error) {
					m, err := machine.Open(machine.Config{}, eng)
					return Replayed{Machine: m, Cluster: id}, cmp.Or(err, fault)
				}})
			return err
		}
		offered := func() cluster.ID {
			offer, err := d.Offer()
			require.NoError(t, err)
			require.NotNil(t, offer)
			require.NotZero(t, offer.Data)
			require.True(t, d.now().HasLog)
			return offer.Cluster
		}
		require.NoError(t, restore(7, nil))
		require.ErrorIs(t, restore(8, io.ErrUnexpectedEOF), io.ErrUnexpectedEOF)
		require.EqualValues(t, 7, offered())
		require.NoError(t, restore(8, nil))
		require.EqualValues(t, 8, offered())
		require.NoError(t, d.AcceptOffer())
		require.ErrorContains(t, restore(9, nil), "not empty")
	}
}

// memberWith returns a directory in memory with one file and a database.
func memberWith(t *testing.T, name, content string) Dir {
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, MakeDir(d.FS, filepath.Join(d.now().Home, layout.FirstDatabase)))
	require.NoError(t, stamp(d.fs(), d.now().Home, Format))
	require.NoError(t, d.putMemberFile(name, content))
	return d
}

// Whatever the file has, only the mark of an interrupted deletion lets a start delete the data.
func FuzzOffer(f *testing.F) {
	const head = "cairn offer 1 \"\"\n"
	f.Add(head + `{"cluster":7,"me":1,"members":[{"id":1,"peerURLs":["u"]}],"archive":true}`)
	f.Add(head + offerDropped)
	f.Add("cairn offer 2 \"\"\n" + offerDropped)
	f.Fuzz(func(t *testing.T, content string) {
		d := memberWith(t, offerFile, content)
		offer, err := d.Offer()
		require.Equal(t, content != head+offerDropped, d.now().HasMember)
		require.Equal(t, d.now().HasMember, offer != nil || err != nil)
		if offer != nil {
			require.NoError(t, d.now().saveOffer(d.now().Home, *offer))
			again, err := d.Offer()
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(*offer), fmt.Sprint(*again))
		}
	})
}

func FuzzDropped(f *testing.F) {
	f.Add(droppedHead + "http://a:2380\nhttp://b:2380\n")
	f.Add("cairn dropped 2\nhttp://a:2380\n")
	f.Fuzz(func(t *testing.T, content string) {
		d := memberWith(t, droppedFile, content)
		urls, err := d.Dropped()
		if err != nil {
			require.Empty(t, urls)
			return
		}
		require.True(t, strings.HasPrefix(content, droppedHead))
		require.NoError(t, d.SaveDropped(urls))
		again, err := d.Dropped()
		require.NoError(t, err)
		require.Equal(t, urls, again)
	})
}

func TestAnOfferWithWritesIsNeverReplaced(t *testing.T) {
	fs, r := offerOn(t)
	d := Dir{FS: fs, Path: "/data"}
	_, err := d.Restore(t.Context(), r)
	require.NoError(t, err)
	faults := vfstest.NewFaults(fs, 1)
	faults.Add(vfstest.Rule{Op: vfstest.OpStat, Path: offerFile, Err: syscall.EIO})
	require.ErrorIs(t, Dir{FS: faults, Path: d.Path}.AcceptOffer(), syscall.EIO)

	logPuts(t, d, "since") // 0.5.0 serves after that error, and keeps the mark
	_, err = d.Restore(t.Context(), r)
	require.ErrorContains(t, err, "delete /data/member/offer to keep the data")
	require.Error(t, d.DropOffer())
	deleting("/data/member/offer")(t, d)
	require.Equal(t, 31, running(t, d).KV.Keys())
}
