package virtual

import (
	"context"
	"path/filepath"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Unmount crashes the member, and hides its disk behind an empty one. mount crashes it again, and
// gives the disk back.
func (m *Member) Unmount() (mount func()) {
	m.Crash()
	disk, dir := m.disk, m.dir
	m.disk, m.dir = newDisk(), ""
	return func() {
		m.Crash()
		m.disk, m.dir = disk, dir
	}
}

// Restore does what "cairn restore" does if it does not know of autopilot. The member must be one
// of the first voters, and must not run.
func (m *Member) Restore(backup []byte, ifEmpty bool) {
	t, cfg := m.cluster.t, m.cluster.options(m)
	if m.dir == "" {
		m.dir = m.nextDir()
	}
	dir, err := datadir.Dir{Path: m.dir, FS: m.disk}.Scan()
	require.NoError(t, err)
	if ifEmpty && dir.HasMember {
		return
	}
	first, err := bootstrap.First(context.Background(), bootstrap.Options{Name: m.Name,
		PeerURLs: cfg.InitialAdvertisePeerURLs, Token: cfg.InitialClusterToken,
		InitialCluster: cfg.InitialCluster})
	require.NoError(t, err)
	file := filepath.Join(m.cluster.dir, "backup.db")
	require.NoError(t, datadir.MakeDir(m.disk, m.cluster.dir))
	require.NoError(t, vfs.WriteFile(m.disk, file, backup))
	_, err = dir.Restore(context.Background(), datadir.Restoration{File: file, Offer: ifEmpty,
		Me: first.Me.ID, Cluster: first.ID, Members: first.Members})
	require.NoError(t, err)
}
