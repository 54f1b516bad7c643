package machine

import (
	"fmt"
	"iter"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// nowhere is an engine that stores nothing.
type nowhere struct{ engine.Engine }

func (nowhere) NewBatch() engine.Batch    { return nowhereBatch{} }
func (nowhere) Commit(engine.Batch) error { return nil }

type nowhereBatch struct{ engine.Batch }

func (nowhereBatch) Bytes() int                                     { return 0 }
func (nowhereBatch) Set(engine.Space, []byte, []byte)               {}
func (nowhereBatch) SetAll(engine.Space, iter.Seq2[[]byte, []byte]) {}
func (nowhereBatch) DeleteRange(engine.Space, []byte, []byte)       {}

// BenchmarkPut applies puts with and without request IDs, 64 at a time.
func BenchmarkPut(b *testing.B) {
	const keys, together = 10_000, 64
	for _, size := range []int{100, 10_000} {
		for _, named := range []bool{false, true} {
			b.Run(fmt.Sprintf("value=%d/id=%v", size, named), func(b *testing.B) {
				m, err := Open(Config{}, nowhere{mem.New()})
				require.NoError(b, err)
				index := uint64(0)
				entry := func(kind wire.Kind, body []byte) *raftpb.Entry {
					index++
					c := wire.Command{ID: index, Kind: kind, Body: body}
					return &raftpb.Entry{Index: new(index), Term: new(uint64(1)),
						Data: wire.AppendCommand(nil, &c)}
				}
				require.NoError(b, m.Apply([]*raftpb.Entry{
					entry(wire.KindRange, StartRequests(m.View().Cluster))}, &Effects{}))
				value := make([]byte, size)
				for n := 0; n < b.N; n += together {
					b.StopTimer()
					entries := make([]*raftpb.Entry, 0, together)
					for i := range min(together, b.N-n) {
						body := wire.AppendString(nil, 1, fmt.Sprintf("key%09d", (n+i)%keys))
						body = wire.AppendString(body, 2, string(value))
						if named {
							id := requestid.ID{Client: 1 << 63, Number: uint64(n + i + 1),
								Since: m.View().KV.Rev()}
							body = id.Append(body)
						}
						entries = append(entries, entry(wire.KindPut, body))
					}
					b.StartTimer()
					if err := m.Apply(entries, &Effects{}); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
