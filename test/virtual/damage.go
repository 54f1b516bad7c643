package virtual

import (
	"bytes"
	"errors"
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
