package inspect

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// BenchmarkMillionKeys measures the parts of a call that depend on the number of keys.
func BenchmarkMillionKeys(b *testing.B) {
	eng := mem.New()
	store, err := mvcc.Open(eng, nil)
	require.NoError(b, err)
	for i := range 1000 {
		batch := eng.NewBatch()
		for j := range 1000 {
			key := fmt.Appendf(nil, "/registry/%s/ns%03d/name-%07d", []string{"pods", "events",
				"secrets"}[j%3], i%200, i*1000+j)
			store.Put(batch, key, make([]byte, 100+j), 0)
		}
		store.End()
		store.TakeChanges()
		require.NoError(b, eng.Commit(batch))
	}
	v := &machine.View{KV: store.View(), Auth: &auth.View{}}
	t := &tree{newKeyspace(v, []wire.Range{{}}, wire.Range{}), "/"}
	b.Run("largest", func(b *testing.B) {
		for b.Loop() {
			t.largest("/registry/pods/ns001/")
		}
	})
	b.Run("split", func(b *testing.B) {
		for b.Loop() {
			t.largestRows()
		}
	})
	b.Run("measure", func(b *testing.B) {
		for b.Loop() {
			measure(v.KV, time.Now())
		}
	})
	for name, q := range map[string]*inspectpb.SearchRequest{
		"search":                    {Text: "not there", Values: true},
		"search with an expression": {Text: "not.*there", Regexp: true, Values: true},
	} {
		b.Run(name, func(b *testing.B) {
			find, err := matcher(b.Context(), q)
			require.NoError(b, err)
			drop := func(*inspectpb.SearchBatch) error { return nil }
			for b.Loop() {
				require.NoError(b, (&search{t.keyspace, q, find, drop}).run(b.Context()))
			}
		})
	}
}
