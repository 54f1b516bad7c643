package disklab

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
)

const blockSize = 4096

type block = [blockSize]byte

var (
	zeros block
	// freeBlocks keeps the garbage collector from adding pauses to the model.
	freeBlocks = sync.Pool{New: func() any { return new(block) }}
)

// blockStore is the content of a disk with a write cache. A nil block has only zeros.
type blockStore struct {
	durable map[int64]*block
	cached  map[int64]*block // written since the last flush
}

func newBlockStore() blockStore { return blockStore{map[int64]*block{}, map[int64]*block{}} }

func release(b *block) {
	if b != nil {
		freeBlocks.Put(b)
	}
}

func (s *blockStore) read(n int64) *block {
	b, isCached := s.cached[n]
	if !isCached {
		b = s.durable[n]
	}
	if b == nil {
		return &zeros
	}
	return b
}

func (s *blockStore) write(n int64, content *block) {
	var b *block
	if content != &zeros && *content != zeros {
		b = freeBlocks.Get().(*block)
		*b = *content
	}
	release(s.cached[n])
	s.cached[n] = b
}

func (s *blockStore) flush() {
	for n, b := range s.cached {
		release(s.durable[n])
		if b == nil {
			delete(s.durable, n)
		} else {
			s.durable[n] = b
		}
	}
	s.cached = map[int64]*block{}
}

// losePower keeps a random half of the write cache.
func (s *blockStore) losePower(r *rand.Rand) {
	for _, n := range slices.Sorted(maps.Keys(s.cached)) {
		if r.IntN(2) == 0 {
			delete(s.cached, n)
		}
	}
	s.flush()
}
