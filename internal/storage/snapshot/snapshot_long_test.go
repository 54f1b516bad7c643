//go:build long

package snapshot_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

func TestManyRecords(t *testing.T) {
	const n = 200_000
	e, b := mem.New(), engine.Batch(nil)
	b = e.NewBatch()
	var key [17]byte
	for i := range n {
		binary.BigEndian.PutUint64(key[:], uint64(i))
		key[8] = '_'
		b.Set(engine.Key, key[:], key[:])
	}
	require.NoError(t, e.Commit(b))
	v := e.View()
	defer v.Release()
	path := write(t, plan(t, v, snapshot.Options{}), false)
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	require.NoError(t, err)
	defer func() { _ = db.Close() }()
	require.NoError(t, db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		b, i := tx.Bucket([]byte("key")), uint64(0)
		require.NoError(t, b.ForEach(func(k, v []byte) error {
			if binary.BigEndian.Uint64(k) != i || !bytes.Equal(k, v) {
				return fmt.Errorf("record %d is %x", i, k)
			}
			i++
			return nil
		}))
		require.EqualValues(t, n, i)
		// Pages are filled: 81 records of 50 bytes each.
		require.Equal(t, (n+80)/81, b.Stats().LeafPageN)
		binary.BigEndian.PutUint64(key[:], 123456)
		require.Equal(t, key[:], b.Get(key[:]))
		return nil
	}))
}
