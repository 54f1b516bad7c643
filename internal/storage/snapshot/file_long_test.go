//go:build long

package snapshot_test

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestDamageIsBounded(t *testing.T) {
	good, err := os.ReadFile(fixture)
	require.NoError(t, err)
	fs := vfstest.NewMemory()
	failed := 0
	for at := 2 * 4096; at+8 < len(good)-32; at += 3 {
		bad := bytes.Clone(good)
		bad[at] ^= 0x55
		name := fmt.Sprintf("/%d", at%7)
		require.NoError(t, vfs.WriteFile(fs, name, bad))
		f, err := snapshot.OpenFile(fs, name)
		require.NoError(t, err)
		if _, err := f.Status(); err != nil {
			require.ErrorIs(t, err, snapshot.ErrDamaged)
			failed++
		}
		require.ErrorAs(t, f.CheckSum(), new(*snapshot.SumError))
		require.NoError(t, f.Close())
	}
	require.Positive(t, failed)
}
