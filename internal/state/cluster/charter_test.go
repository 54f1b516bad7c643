package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// The contexts and the records are the bytes of level 4, and must stay readable.
func TestOnlyAnOperatorLowersTheSize(t *testing.T) {
	eng := mem.New()
	table, err := Open(eng)
	require.NoError(t, err)
	stores := func(want string, change func(engine.Batch)) {
		t.Helper()
		b := eng.NewBatch()
		change(b)
		require.NoError(t, eng.Commit(b))
		got, _, err := eng.Get(engine.Cluster, []byte(CharterKey))
		require.NoError(t, err)
		require.Equal(t, want, string(got))
		table, err = Open(eng)
		require.NoError(t, err)
	}
	after := func(kind raftpb.ConfChangeType, id uint64, context, want string) {
		t.Helper()
		stores(want, func(b engine.Batch) {
			cc := &raftpb.ConfChange{Type: &kind, NodeId: &id, Context: []byte(context)}
			require.NoError(t, table.Check(cc))
			require.NoError(t, table.Apply(b, cc))
		})
	}
	const add, learn = raftpb.ConfChangeAddNode, raftpb.ConfChangeAddLearnerNode
	const remove = raftpb.ConfChangeRemoveNode
	after(add, 1, `{"peerURLs":["a"]}`, "")
	after(add, 2, `{"peerURLs":["b"]}`, "")
	stores(`{"size":2}`, func(b engine.Batch) { table.NoteCharter(b, "") })
	for _, token := range []string{"t", "later", ""} {
		stores(`{"size":2,"token":"t"}`, func(b engine.Batch) { table.NoteCharter(b, token) })
	}
	after(learn, 3, `{"peerURLs":["c"]}`, `{"size":2,"token":"t"}`)
	after(add, 3, `{"isPromote":true}`, `{"size":3,"token":"t"}`)
	after(remove, 3, "", `{"size":3,"token":"t"}`)
	after(learn, 4, `{"peerURLs":["d"]}`, `{"size":3,"token":"t"}`)
	after(remove, 4, `{"removal":"shrinks"}`, `{"size":3,"token":"t"}`)
	after(add, 5, `{"peerURLs":["e"]}`, `{"size":3,"token":"t"}`)
	after(remove, 5, `{"removal":"shrinks"}`, `{"size":2,"token":"t"}`)
	after(remove, 2, `{"removal":"forGood"}`, `{"size":1,"token":"t","left":["b"]}`)
	after(learn, 6, `{"peerURLs":["b"]}`, `{"size":1,"token":"t"}`)
	stores("", func(b engine.Batch) { require.NoError(t, table.Found(b, []Member{{ID: 7}})) })
}
