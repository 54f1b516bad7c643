package snapshot

import (
	"context"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// loadBatch is how much Load commits at once, in bytes.
const loadBatch = 4 << 20

// Load copies the pairs of a file into an engine and flushes it. If keep is not nil, it copies only
// the pairs for which keep returns true. It skips buckets that are not a space of the engine. It
// commits in steps, so after an error some pairs are already copied.
func (f *File) Load(
	ctx context.Context, e engine.Engine, keep func(s engine.Space, key, value []byte) bool,
) error {
	for _, s := range engine.Spaces {
		pairs := func(add func(key, value []byte) error) error {
			return f.Each(s.Bucket(), func(key, value []byte) error {
				if err := ctx.Err(); err != nil || keep != nil && !keep(s, key, value) {
					return err
				}
				return add(key, value)
			})
		}
		if err := copyPairs(e, s, pairs); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return e.Flush()
}

// copyPairs adds sorted pairs to a space.
func copyPairs(e engine.Engine, s engine.Space, pairs func(func(k, v []byte) error) error) error {
	large := s == engine.Key || s == engine.Index
	if fast, ok := e.(engine.Importer); ok && large {
		return fast.Import(s, pairs)
	}
	b := batches{e, e.NewBatch()}
	err := pairs(func(key, value []byte) error {
		b.Set(s, key, value)
		return b.commitIfFull()
	})
	if err != nil {
		return err
	}
	return b.commit()
}

// batches takes any number of changes, and commits them in steps.
type batches struct {
	engine engine.Engine
	engine.Batch
}

func (b *batches) commitIfFull() error {
	if b.Bytes() < loadBatch {
		return nil
	}
	err := b.commit()
	b.Batch = b.engine.NewBatch()
	return err
}

func (b *batches) commit() error {
	if b.Len() == 0 {
		return nil
	}
	return b.engine.Commit(b.Batch)
}
