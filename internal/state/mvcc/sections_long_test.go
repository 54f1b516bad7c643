//go:build long

package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A start that reads all records gives the same results, so TestAgainstModel does not notice it.
func TestSavesContinueAgainstModel(t *testing.T) {
	continued := 0
	for seed := range uint64(20) {
		p := newPair(t, seed)
		p.opts.JournalFrom, p.opts.LargeDeletion = -1, 0
		for range 100 {
			was := p.store
			p.open()
			if w := was.saving; was.saved.rev > 0 && w != nil && w.chunks > 1 {
				require.NotNil(t, p.store.saving, "seed %d", seed)
				continued++
			}
			p.check(p.store.View(), p.model.rev, p.model.compact)
			p.checkHistory(p.store.View())
			for range 4 {
				[]func(){p.write, p.write, p.write, p.step, p.step, p.compact}[p.rng.IntN(6)]()
				p.keep()
			}
		}
	}
	require.Greater(t, continued, 100)
}
