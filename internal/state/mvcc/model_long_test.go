//go:build long

package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestMoreSeedsAgainstModel(t *testing.T) { againstModel(t, 1, 12) }

// TestCompactionLeavesWhatIsNeeded compares the records after a finished compaction with the rule,
// one by one.
func TestCompactionLeavesWhatIsNeeded(t *testing.T) {
	for seed := range uint64(30) {
		p := newPair(t, 1000+seed)
		for range 200 {
			p.write()
			p.keep()
			switch p.rng.IntN(20) {
			case 0:
				p.compact()
			case 1:
				p.reopen()
			case 2, 3, 4:
				p.step()
			}
		}
		for {
			if _, _, pending := p.store.Pending(); !pending {
				break
			}
			p.step()
		}
		want := map[string]bool{}
		for _, cs := range p.model.keys {
			for i, c := range cs {
				newestAtCompact := c.Rev.Main <= p.model.compact &&
					(i+1 == len(cs) || cs[i+1].Rev.Main > p.model.compact)
				switch {
				case c.Rev.Main > p.model.compact:
				case newestAtCompact && (!c.Deleted() || c.Rev.Main == p.model.compact):
				default:
					continue
				}
				want[string(wire.AppendRevKey(nil, c.Rev, c.Deleted()))] = true
			}
		}
		got := map[string]bool{}
		require.NoError(t, p.eng.Scan(engine.Key, nil, nil, func(k, _ []byte) bool {
			got[string(k)] = true
			return true
		}))
		require.Equal(t, want, got, "seed %d", seed)
	}
}
