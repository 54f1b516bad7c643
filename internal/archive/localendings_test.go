package archive

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestStoredEndingsStayReadable(t *testing.T) {
	for fixture, want := range map[string]endings.Cause{"history1": endings.Unknown,
		"history1-endings": endings.Deleted, "history1-summary": endings.Deleted,
		"history1-filter": endings.Deleted} {
		virtual(t, func(t *testing.T, w *world) {
			const deleted = 5
			r := w.recorder(namedLog(), t.TempDir())
			r.work(2)
			r.put("key0")
			r.command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("key1")})
			r.compact()
			r.local.Stop()
			require.Equal(t, endings.Deleted, r.local.EndingAt(deleted).Cause)

			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", fixture))))
			r.run(dir, time.Hour).mustChanges(2)
			require.Equal(t, want, r.local.EndingAt(deleted).Cause)
			require.Zero(t, r.local.EndingAt(deleted+1))
			require.True(t, r.local.HasDeletion(r.View(), "key1", deleted))
			require.False(t, r.local.HasDeletion(r.View(), "key0", deleted))
			require.False(t, r.local.HasDeletion(r.View(), "key0", deleted-1))
		})
	}
}
