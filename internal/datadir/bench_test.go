package datadir

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/wire"
)

// millionKeys is a view with the records of 1,000,000 keys that were written out of order.
type millionKeys struct{ engine.View }

func (millionKeys) Scan(s engine.Space, _, _ []byte, fn func(k, v []byte) bool) error {
	const n = 1_000_000
	value := make([]byte, 256)
	_, _ = rand.Read(value)
	for i := int64(0); i < n && s == engine.Key; i++ {
		kv := wire.MakeKV(wire.Fields{Key: fmt.Sprintf("load/%012d", i*618_033%n),
			Value: string(value), CreateRevision: i + 2, ModRevision: i + 2, Version: 1})
		if !fn(wire.AppendRevKey(nil, wire.Rev{Main: i + 2}, false), kv.Bytes()) {
			break
		}
	}
	return nil
}

// BenchmarkMillionKeys measures a restore, a start and a snapshot, without a server. It is for
// profiles; bench/ compares the same work with etcd.
func BenchmarkMillionKeys(b *testing.B) {
	save := func(v engine.View, w io.Writer) {
		image, err := snapshot.Plan(b.Context(), v, snapshot.Options{})
		require.NoError(b, err)
		sum := sha256.New()
		_, err = image.WriteTo(io.MultiWriter(w, sum))
		require.NoError(b, err)
		_, err = w.Write(sum.Sum(nil))
		require.NoError(b, err)
	}
	r := restoration(newMembers("a")...)
	r.File = filepath.Join(b.TempDir(), "backup.db")
	f, err := os.Create(r.File)
	require.NoError(b, err)
	save(millionKeys{}, f)
	require.NoError(b, f.Sync())
	require.NoError(b, f.Close())
	d := Dir{Path: filepath.Join(b.TempDir(), "data")}
	open := func() engine.Engine {
		m, err := d.now().Databases(machine.Config{}, 0).Open(1)
		require.NoError(b, err)
		return m.Engine()
	}
	b.Run("restore", func(b *testing.B) {
		for b.Loop() {
			require.NoError(b, os.RemoveAll(d.Path))
			_, err := d.Restore(b.Context(), r)
			require.NoError(b, err)
		}
	})
	b.Run("start", func(b *testing.B) {
		for b.Loop() {
			require.NoError(b, open().Close())
		}
	})
	b.Run("snapshot", func(b *testing.B) {
		eng := open()
		defer eng.Close()
		for b.Loop() {
			v := eng.View()
			save(v, io.Discard)
			v.Release()
		}
	})
}
