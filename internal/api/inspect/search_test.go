package inspect

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// lowered changes only ASCII letters.
func lowered(s string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

func FuzzIndexFold(f *testing.F) {
	f.Add("Hello World", "o w")
	f.Add("aAaAb", "aab")
	f.Add("[@`{", "`")
	f.Fuzz(func(t *testing.T, s, pattern string) {
		if pattern == "" || !isASCII(pattern) || !isASCII(s) {
			t.Skip()
		}
		pattern = lowered(pattern)
		require.Equal(t, strings.Index(lowered(s), pattern), indexFold(s, pattern))
	})
}

func TestSearch(t *testing.T) {
	m := apitest.NewMember(t)
	for key, value := range map[string]string{"a/config": "timeout: 30", "a/Timeout": "x",
		"b/x": "\xff\xfeTIMEOUT\xff", "b/y": "größe", "c": "none"} {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	}
	search := func(q *inspectpb.SearchRequest) (names []string, last *inspectpb.SearchBatch) {
		find, err := matcher(t.Context(), q)
		require.NoError(t, err)
		x := &search{newKeyspace(m.View(), []wire.Range{{}}, wire.Range{}), q, find,
			func(b *inspectpb.SearchBatch) error {
				for _, h := range b.Hits {
					names = append(names, string(h.Row.Key))
				}
				last = b
				return nil
			}}
		require.NoError(t, x.run(t.Context()))
		return names, last
	}
	names, last := search(&inspectpb.SearchRequest{Text: "timeout", Values: true})
	require.Equal(t, []string{"a/Timeout", "a/config", "b/x"}, names)
	require.EqualValues(t, 5, last.Searched)
	require.True(t, last.Done)
	require.Empty(t, last.Next)
	require.Equal(t, "\uFFFDTIMEOUT\uFFFD", last.Hits[2].Excerpt)

	names, _ = search(&inspectpb.SearchRequest{Text: "timeout"})
	require.Equal(t, []string{"a/Timeout"}, names)
	names, _ = search(&inspectpb.SearchRequest{Text: "GRÖSSE|größ", Regexp: true, Values: true})
	require.Equal(t, []string{"b/y"}, names)
	names, last = search(&inspectpb.SearchRequest{Text: "a", Limit: 1})
	require.Equal(t, []string{"a/Timeout"}, names)
	require.Equal(t, "a/config", string(last.Next))

	for _, q := range []*inspectpb.SearchRequest{{}, {Text: "(", Regexp: true},
		{Text: strings.Repeat("a", maxPattern+1)}} {
		_, err := matcher(t.Context(), q)
		require.Error(t, err)
	}
}

// withoutRecords is an engine after a compaction has removed the records of a view.
type withoutRecords struct{ engine.Engine }

func (withoutRecords) Record([]byte) ([]byte, bool, error) { return nil, false, nil }

func TestSearchFindsAKeyWhoseValueIsCompacted(t *testing.T) {
	eng := withoutRecords{mem.New()}
	store, err := mvcc.Options{Memory: 1}.Open(eng, nil)
	require.NoError(t, err)
	store.Put(eng.NewBatch(), []byte("key"), make([]byte, 1000), 0)
	store.End()
	store.FreeMemory(10)
	q := &inspectpb.SearchRequest{Text: "key"}
	find, err := matcher(t.Context(), q)
	require.NoError(t, err)
	x := &search{keyspace: &keyspace{kv: store.View()}, q: q, find: find}
	hit, err := x.look(x.kv.Get("key"))
	require.NoError(t, err)
	require.Equal(t, "key", string(hit.GetRow().GetKey()))
	require.Empty(t, hit.Excerpt)
}

func TestSearchSkipsNoValueThatIsCompacted(t *testing.T) {
	eng := withoutRecords{mem.New()}
	store, err := mvcc.Options{Memory: 1}.Open(eng, nil)
	require.NoError(t, err)
	store.Put(eng.NewBatch(), []byte("a"), nil, 0)
	store.Put(eng.NewBatch(), []byte("b"), []byte(strings.Repeat("text", 250)), 0)
	store.End()
	store.FreeMemory(10)
	q := &inspectpb.SearchRequest{Text: "text", Values: true}
	find, err := matcher(t.Context(), q)
	require.NoError(t, err)
	var last *inspectpb.SearchBatch
	from := func(key string) error {
		k := newKeyspace(&machine.View{KV: store.View()}, []wire.Range{{}}, wire.Range{Lo: key})
		send := func(b *inspectpb.SearchBatch) error { last = b; return nil }
		return (&search{keyspace: k, q: q, find: find, send: send}).run(t.Context())
	}
	require.NoError(t, from("a"))
	require.Equal(t, "b", string(last.Next))
	require.EqualValues(t, 1, last.Searched)
	require.Equal(t, wire.ErrCompacted, from("b"), "a caller that goes on must not loop")
}
