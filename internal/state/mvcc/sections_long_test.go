//go:build long

package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The store starts again while it saves its index.
func TestInterruptedSavesAgainstModel(t *testing.T) {
	interrupted := 0
	for seed := range uint64(20) {
		p := newPair(t, seed)
		p.opts.JournalFrom, p.opts.LargeDeletion = -1, 0
		for range 100 {
			was := p.store
			p.open()
			if w := was.saving; was.saved.rev > 0 && w != nil && w.chunks > 1 {
				require.Positive(t, p.store.saved.rev, "seed %d: the saved index is not used", seed)
				interrupted++
			}
			p.check(p.store.View(), p.model.rev, p.model.compact)
			p.checkHistory(p.store.View())
			for range 4 {
				[]func(){p.write, p.write, p.write, p.step, p.step, p.compact}[p.rng.IntN(6)]()
				p.keep()
			}
		}
	}
	require.Greater(t, interrupted, 100)
}
