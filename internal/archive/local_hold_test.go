package archive

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// A compaction at a revision removes the value that this revision has replaced.
func TestCompactionWaitsForExactlyTheRevisionsThatAreNotSaved(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.command(wire.KindPut, &pb.PutRequest{Key: []byte("k")})
		revision := r.View().KV.Rev()
		require.False(t, r.local.Holds(revision-1))
		require.True(t, r.local.Holds(revision))
		pass(longestHold / 2)
		require.False(t, r.local.Holds(revision), "it is saved now")
	})
}
