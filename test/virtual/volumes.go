package virtual

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/machine"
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
		Me: first.Me.ID, Cluster: first.ID, Members: first.Members,
		Raise: machine.Raise{AtStart: true}})
	require.NoError(t, err)
}

// Image is a snapshot of a machine's disk.
type Image struct {
	disk *disk
	dir  string
}

// Image takes a snapshot of the disk, also while the member runs.
func (m *Member) Image() Image {
	time.Sleep(time.Nanosecond) // all other goroutines wait now, so the files do not change
	return m.copyOf(Image{m.disk, m.dir})
}

// UseImage crashes the member, and gives it a disk with the content of a snapshot.
func (m *Member) UseImage(image Image) {
	m.Crash()
	own := m.copyOf(image)
	m.disk, m.dir = own.disk, own.dir
}

// UseFiles is UseImage for files that a tool such as cp has copied.
func (m *Member) UseFiles(image Image) {
	m.UseImage(image)
	m.disk.birth++
}

func (m *Member) copyOf(image Image) Image {
	dir := m.nextDir()
	disk, err := image.disk.crash(image.dir, dir)
	require.NoError(m.cluster.t, err)
	require.NoError(m.cluster.t, os.CopyFS(dir, os.DirFS(image.dir)))
	return Image{disk, dir}
}

// Dir is the data directory. The member must have had a start on its present disk, or an Image.
func (m *Member) Dir() datadir.Dir { return datadir.Dir{Path: m.dir, FS: m.disk} }
