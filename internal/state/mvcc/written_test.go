package mvcc

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

// copyRange makes the revisions of the keys in r equal to those of the view.
func copyRange(revisions map[string]int64, v View, r wire.Range) {
	maps.DeleteFunc(revisions, func(key string, _ int64) bool { return r.Contains(key) })
	v.Each(r, func(e Entry) bool {
		revisions[e.Key()] = e.ModRevision()
		return true
	})
}

// change puts or deletes the keys with the numbers from to to-1. It does not change the model.
func (p *pair) change(from, to int, deletes bool) {
	b := p.eng.NewBatch()
	if deletes {
		p.store.Delete(b, wire.ParseRange(keyOf(from), keyOf(to)))
	}
	for n := from; n < to && !deletes; n++ {
		p.store.Put(b, keyOf(n), nil, 0)
	}
	p.store.End()
	p.store.EndBatch(b)
	p.store.TakeChanges()
	require.NoError(p.t, p.eng.Commit(b))
}

func TestTheWrittenRangesKeepACopyCurrent(t *testing.T) {
	for seed := range uint64(6) {
		p := newPair(t, seed)
		var since Checkpoint
		copied := map[string]int64{}
		for range 200 {
			b := p.eng.NewBatch()
			switch p.rng.IntN(8) {
			case 0:
				_ = p.store.Compact(b, p.store.Rev()) // it may be compacted already
			case 1, 2:
				p.store.Sweep(p.rng.IntN(2000))
				_, _, err := p.store.Step(b, 1+p.rng.IntN(2000))
				require.NoError(t, err)
			}
			require.NoError(t, p.eng.Commit(b))
			from := p.rng.IntN(3000)
			p.change(from, from+1+p.rng.IntN(1<<p.rng.IntN(12)), p.rng.IntN(2) == 0)
			p.store.FreeMemory(p.rng.IntN(40))

			v := p.store.View()
			if p.rng.IntN(3) > 0 {
				continue
			}
			v.EachWrittenSince(since, "", func(r wire.Range) bool {
				copyRange(copied, v, r)
				return true
			})
			want := map[string]int64{}
			copyRange(want, v, wire.Range{})
			require.True(t, maps.Equal(want, copied), "seed %d", seed)
			since = v.Checkpoint()
		}
	}
}

func TestTheWrittenRangesLackTheOtherKeys(t *testing.T) {
	p := newPair(t, 0)
	visited := func(since Checkpoint) (keys int) {
		v := p.store.View()
		v.EachWrittenSince(since, "", func(r wire.Range) bool {
			keys += v.Count(r)
			return true
		})
		return keys
	}
	p.change(0, 5000, false)
	since := p.store.View().Checkpoint()
	require.Zero(t, visited(since))
	p.change(2500, 2501, false)
	require.Positive(t, visited(since))
	require.LessOrEqual(t, visited(since), maxLeaf)

	p.reopen()
	require.Equal(t, 5000, visited(since), "another database")
}
