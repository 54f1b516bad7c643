package pebble

import (
	"fmt"
	"io"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestEachLastingReadErrorIsDamage(t *testing.T) {
	disk := vfstest.NewMemory()
	e, err := Open(disk, "db", Options{})
	require.NoError(t, err)
	b := e.NewBatch()
	b.Set(engine.Meta, []byte("k"), []byte("v"))
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())
	require.NoError(t, e.Close())

	const always, once = 0, 1
	for cause, ofFile := range map[error]bool{
		syscall.EIO: true, syscall.ESTALE: true, syscall.EBADMSG: true, io.EOF: true,
		syscall.EMFILE: false, syscall.ENOMEM: false,
	} {
		for _, op := range []vfstest.Op{vfstest.OpOpen, vfstest.OpStat, vfstest.OpRead} {
			for _, times := range []int{always, once} {
				fs, name := vfstest.NewFaults(disk, 1), fmt.Sprint(op, cause, times)
				e, err := Open(fs, "db", Options{ReadOnly: true})
				require.NoError(t, err)
				fs.Add(vfstest.Rule{Op: op, Path: ".sst", Times: times, Err: cause})
				_, _, err = e.Get(engine.Meta, []byte("k"))
				require.Equal(t, times == always, err != nil, name)
				require.Equal(t, times == always && ofFile, engine.IsDamage(err), name)
				require.Equal(t, engine.IsDamage(err), e.Monitor().Untold(), name)
				require.NoError(t, e.Close())
			}
		}
	}
}
