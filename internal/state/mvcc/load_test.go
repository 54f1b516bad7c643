package mvcc

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestWeightOfWhatIsLoadedInChunks: the versions of a key may be in several chunks. Only the last
// one counts for the weight.
func TestWeightOfWhatIsLoadedInChunks(t *testing.T) {
	eng := mem.New()
	s, err := Open(eng, nil)
	require.NoError(t, err)
	b := eng.NewBatch()
	var bytes, keys int64
	const n = 3000
	for round := range 3 {
		for i := range n {
			key := fmt.Sprintf("%05d", i)
			if round == 2 && i%3 == 0 {
				s.Delete(b, wire.One(key))
			} else {
				value := strings.Repeat("v", (i*7+round*31)%200)
				s.Put(b, []byte(key), []byte(value), 0)
				if round == 2 {
					bytes, keys = bytes+int64(len(key)+len(value)), keys+1
				}
			}
			s.End()
		}
	}
	require.NoError(t, eng.Commit(b))
	for range 2 {
		require.Equal(t, bytes, s.View().Bytes(wire.Range{}))
		require.EqualValues(t, keys, s.View().Count(wire.Range{}))
		s, err = Options{chunk: 64 << 10, unmerged: 256 << 10}.Open(eng, nil)
		require.NoError(t, err)
	}
}

// TestLoadedIndexIsTheWrittenOne uses keys that the eight bytes of a sort head cannot tell apart,
// and enough of them for three levels.
func TestLoadedIndexIsTheWrittenOne(t *testing.T) {
	eng := mem.New()
	written, err := Open(eng, nil)
	require.NoError(t, err)
	rng := rand.New(rand.NewPCG(1, 1))
	b := eng.NewBatch()
	for i := range 20_000 {
		key := "p"
		for range rng.IntN(7) {
			key += []string{"\x00", "\xff", "a", "/registry/"}[rng.IntN(4)]
		}
		if rng.IntN(5) == 0 {
			written.Delete(b, wire.One(key))
		} else {
			written.Put(b, []byte(key), fmt.Append(nil, i), 0)
		}
		if i%3 == 0 {
			written.End()
		}
	}
	written.End()
	require.NoError(t, eng.Commit(b))
	dump := func(s *Store) (lines []string) {
		root := s.index.peek()
		root.ascend(wire.Range{}, false, func(it item) bool {
			var older []version
			for i := range it.olderCount() {
				older = append(older, it.older(i))
			}
			key := it.kv.Key()
			_, found := root.get(key)
			lines = append(lines, fmt.Sprint(it.kv, it.newest(), older, found, root.rank(key),
				root.bytesBefore(key)))
			return true
		})
		return lines
	}
	require.Greater(t, len(dump(written)), builtFill*builtFill)
	for _, opts := range []Options{{}, {chunk: 500, unmerged: 1e9}, {chunk: 9000, unmerged: 1}} {
		loaded, err := opts.Open(eng, nil)
		require.NoError(t, err)
		require.Equal(t, dump(written), dump(loaded), "%+v", opts)
	}
}

// atOnce lets the race detector see whether the parts of an index share anything.
func atOnce(n int, f func(int)) {
	var calls sync.WaitGroup
	for i := range n {
		calls.Go(func() { f(i) })
	}
	calls.Wait()
}
