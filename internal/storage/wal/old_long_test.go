//go:build long

package wal

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// The log replaces entries, begins segments and releases them. Entries returns the newest entry of
// each index.
func TestEntriesAgainstModel(t *testing.T) {
	for seed := range uint64(8) {
		r, fs := rand.New(rand.NewPCG(seed, 0)), newFS(t)
		size := []int{100, placeEvery / 8}[seed%2]
		o := Options{SegmentSize: int64(30 * size)}
		l := mustCreate(t, fs, o)
		var model []*raftpb.Entry
		term, commit, lowest := uint64(1), 0, 0
		for range 100 {
			switch r.IntN(12) {
			case 0, 1:
				term, model = term+1, model[:commit+r.IntN(len(model)-commit+1)]
			case 2:
				if commit > 0 {
					e := model[commit-1]
					require.NoError(t, l.Mark(Mark{Index: *e.Index, Term: *e.Term}))
					require.NoError(t, l.Release(uint64(commit)))
					require.NoError(t, l.Prune(math.MaxInt64))
				}
			case 3:
				require.NoError(t, l.Close())
				var rec *Recovered
				l, rec = mustOpen(t, fs, o)
				lowest = int(rec.Start.Index)
			}
			from := len(model)
			for range 1 + r.IntN(8) {
				data := fmt.Sprint(r.Int(), strings.Repeat("x", r.IntN(size)))
				model = append(model, entry(term, uint64(len(model)+1), data))
			}
			commit += r.IntN(min(8, len(model)-commit))
			require.NoError(t, l.Append(hard(term, 0, uint64(commit)), model[from:], true))

			want := model[lowest+r.IntN(len(model)-lowest):]
			want = want[:1+r.IntN(len(want))]
			got, err := l.Entries(*want[0].Index, *want[len(want)-1].Index, math.MaxInt)
			require.NoError(t, err)
			require.Len(t, got, len(want))
			for i, e := range want {
				require.Equal(t, e.Data, got[i].Data)
				has, _ := l.Term(*e.Index)
				require.Equal(t, *e.Term, has)
			}
		}
	}
}
