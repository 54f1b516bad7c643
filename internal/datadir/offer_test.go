package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

func TestOnlyAnOfferIsDropped(t *testing.T) {
	const body = `{"cluster":7,"me":1,"members":[{"id":1,"peerURLs":["u"],"name":"a"}],` +
		`"archive":true}` + "\n"
	want := cluster.Offer{Cluster: 7, Me: 1, Archive: true,
		Members: []cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{"u"}}}}
	d := Dir{Path: t.TempDir(), WALPath: filepath.Join(t.TempDir(), "log")}
	require.NoError(t, os.Mkdir(d.WALPath, 0o700))
	require.NoError(t, os.MkdirAll(filepath.Join(d.member(), firstDatabase), 0o700))
	head := fmt.Sprintf("cairn offer 1 %q\n", d.WALPath)
	require.NoError(t, d.saveOffer(d.member(), want))
	saved, err := os.ReadFile(d.offerPath())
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
	require.False(t, d.Empty())

	require.NoError(t, d.putMemberFile(offerFile, "cairn offer 2\n"))
	_, err = d.Offer()
	require.ErrorContains(t, err, "unknown version")

	require.NoError(t, d.putMemberFile(offerFile, head+"dropped\n")) // as after a crash
	got, err = d.Offer()
	require.NoError(t, err)
	require.Nil(t, got)
	require.NoError(t, d.checkVacant())
}

// The volume of the log may be mounted after the restore has run.
func TestAnOfferTakesNoUsedLogWithIt(t *testing.T) {
	for term, used := range map[uint64]bool{machine.FoundingTerm: false, 5: true} {
		d := Dir{Path: t.TempDir(), WALPath: filepath.Join(t.TempDir(), "log")}
		require.NoError(t, os.Mkdir(d.member(), 0o700))
		require.NoError(t, d.saveOffer(d.member(), cluster.Offer{Cluster: 7, Me: 1}))
		log, err := wal.CreateFrom(d.fs(), d.WALPath, wal.Metadata{NodeID: 1, ClusterID: 7},
			wal.Beginning{Short: true, State: &raftpb.HardState{Term: &term}}, wal.Options{})
		require.NoError(t, err)
		require.NoError(t, log.Close())

		err = d.DropOffer()
		require.Equal(t, used, d.HasLog())
		require.Equal(t, used, err != nil, err)
		offer, err := d.Offer()
		require.NoError(t, err)
		require.Equal(t, used, offer != nil)
	}
}

func TestADamagedBackupReplacesNoOffer(t *testing.T) {
	d := Dir{Path: t.TempDir()}
	require.NoError(t, os.MkdirAll(filepath.Join(d.member(), firstDatabase), 0o700))
	require.NoError(t, d.saveOffer(d.member(), cluster.Offer{Cluster: 7, Me: 1}))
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
