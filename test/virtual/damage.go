package virtual

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// ChangeValue changes a value in the database of a stopped member. All checksums stay right.
func (m *Member) ChangeValue(from, to string) {
	t := m.cluster.t
	eng, err := pebble.Open(m.disk, filepath.Join(m.dir, "member", "db"), pebble.Options{})
	require.NoError(t, err)

	batch := eng.NewBatch()
	require.NoError(t, eng.Scan(engine.Key, nil, nil, func(key, record []byte) bool {
		if bytes.Contains(record, []byte(from)) {
			batch.Set(engine.Key, key, bytes.Replace(record, []byte(from), []byte(to), 1))
		}
		return true
	}))
	require.NotZero(t, batch.Len(), "no record has %q", from)
	require.NoError(t, errors.Join(eng.Commit(batch), eng.Flush(), eng.Close()))
}

// StoreQuarantine makes a stopped member start in quarantine.
func (m *Member) StoreQuarantine(id uint64) {
	dir := datadir.Dir{FS: m.disk, Path: m.dir}
	require.NoError(m.cluster.t, dir.SetQuarantined(cluster.ID(id), true))
}

// HasQuarantine reports whether the member has stored that its data are wrong.
func (m *Member) HasQuarantine(id uint64) bool {
	stored, err := datadir.Dir{FS: m.disk, Path: m.dir}.Quarantined(cluster.ID(id))
	require.NoError(m.cluster.t, err)
	return stored
}

// DamageFile overwrites bytes near the start of the newest file that matches a pattern below
// member/, as a disk does behind the back of a running member.
func (m *Member) DamageFile(pattern string) {
	t := m.cluster.t
	dir := filepath.Join(m.dir, "member", filepath.Dir(pattern))
	names, err := m.disk.List(dir)
	require.NoError(t, err)
	names = slices.DeleteFunc(names, func(name string) bool {
		matches, _ := filepath.Match(filepath.Base(pattern), name)
		return !matches
	})
	require.NotEmpty(t, names, pattern)

	f, err := m.disk.OpenReadWrite(filepath.Join(dir, slices.Max(names)), vfs.Unspecified)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("damaged bytes"), 40)
	require.NoError(t, errors.Join(err, f.Sync(), f.Close()))
}

// Harm is what can happen to a file behind the back of a member.
type Harm string

// The values of Harm.
const (
	Deleted       Harm = "deleted"
	Emptied       Harm = "emptied"
	Halved        Harm = "halved"
	SpoiltAtStart Harm = "spoilt at its start"
	SpoiltInData  Harm = "spoilt in the middle of its data"
	SpoiltBehind  Harm = "spoilt behind its data" // for the log, that is among its zeros
)

// Harms has all values of Harm.
var Harms = []Harm{Deleted, Emptied, Halved, SpoiltAtStart, SpoiltInData, SpoiltBehind}

// Files returns the paths of all files below the data directory, sorted.
func (m *Member) Files() (paths []string) {
	var walk func(fs vfs.FS, dir string)
	walk = func(fs vfs.FS, dir string) {
		names, err := fs.List(filepath.Join(m.dir, dir))
		require.NoError(m.cluster.t, err)
		for _, name := range names {
			path := filepath.Join(dir, name)
			if info, err := fs.Stat(filepath.Join(m.dir, path)); err == nil && info.IsDir() {
				walk(fs, path)
			} else {
				paths = append(paths, path)
			}
		}
	}
	walk(m.disk, "")
	if _, err := vfs.OS().Stat(m.dir); err == nil { // archive and local history write there
		walk(vfs.OS(), "")
	}
	slices.Sort(paths)
	return paths
}

// HarmFile harms one of Files in place, so that a member that has it open sees the harm, too.
func (m *Member) HarmFile(name string, harm Harm) {
	t, path := m.cluster.t, filepath.Join(m.dir, name)
	fs, remove := vfs.FS(m.disk.files), m.disk.files.Unlink
	if _, err := fs.Stat(path); vfs.IsNotExist(err) {
		fs, remove = vfs.OS(), os.Remove
	}
	content, err := vfs.ReadFile(fs, path, 1<<30)
	require.NoError(t, err)
	data := int64(len(bytes.TrimRight(content, "\x00")))
	spoil := func(at int64) error {
		f, err := fs.OpenReadWrite(path, vfs.Unspecified)
		require.NoError(t, err)
		_, err = f.WriteAt(bytes.Repeat([]byte("damaged!"), 128)[:min(1024, 8+data/4)], at)
		return errors.Join(err, f.Sync(), f.Close())
	}
	switch harm {
	case Deleted:
		err = errors.Join(remove(path), vfs.SyncDir(fs, filepath.Dir(path)))
	case Emptied:
		err = vfs.Truncate(fs, path, 0)
	case Halved:
		err = vfs.Truncate(fs, path, int64(len(content)/2))
	case SpoiltAtStart:
		err = spoil(0)
	case SpoiltInData:
		err = spoil(data / 2)
	case SpoiltBehind:
		err = spoil(data + 8)
	}
	require.NoError(t, err)
}
