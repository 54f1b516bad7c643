// Package damage changes the data of stopped members, as broken hardware does.
package damage

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/process"
)

// Value changes a byte of a value in the database of a stopped member.
func Value(t *testing.T, m *process.Member, value string) {
	t.Helper()
	require.NoError(t, ValueIn(m.Dir, value))
}

// ValueIn is Value for a data directory.
func ValueIn(dir, value string) error {
	eng, err := pebble.Open(vfs.OS(), filepath.Join(dir, "member", "db"), pebble.Options{})
	if err != nil {
		return err
	}
	b := eng.NewBatch()
	err = eng.Scan(engine.Key, nil, nil, func(k, v []byte) bool {
		at := bytes.Index(v, []byte(value))
		if at < 0 {
			return true
		}
		v = bytes.Clone(v)
		v[at]++
		b.Set(engine.Key, k, v)
		return false
	})
	if err == nil && b.Len() == 0 {
		err = fmt.Errorf("the database does not have the value %q", value)
	}
	return errors.Join(err, eng.Commit(b), eng.Flush(), eng.Close())
}
