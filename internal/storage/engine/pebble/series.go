package pebble

import (
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// Pebble keeps a batch in one buffer, and cannot take more than 4 GiB. So a batch with large series
// is written to tables, which pebble takes all at once. That needs little memory at any size.

// largeSeries reports whether the series of a batch have more than limit bytes.
func (b *batch) largeSeries(limit int) bool {
	for _, x := range b.series {
		for key, value := range x.pairs {
			if limit -= len(key) + len(value); limit < 0 {
				return true
			}
		}
	}
	return false
}

// importBatch gives all changes of a batch to an importer, in the order of their keys.
func (e *Engine) importBatch(b *batch, im *importer) error {
	values, err := e.finalValues(b)
	if err != nil {
		return err
	}
	keys := slices.Sorted(maps.Keys(values))
	importNext := func() error {
		key, value := keys[0], values[keys[0]]
		keys = keys[1:]
		return im.change(engine.Space(key[0]), []byte(key[1:]), value, value == nil)
	}
	var onDisk []byte
	for _, x := range b.series {
		for key, value := range x.pairs {
			onDisk = appendKey(onDisk[:0], x.space, key)
			for len(keys) > 0 && keys[0] < string(onDisk) {
				if err := importNext(); err != nil {
					return err
				}
			}
			if len(keys) > 0 && keys[0] == string(onDisk) {
				keys = keys[1:] // the series wins; a table must not have a key twice
			}
			if err := im.change(x.space, key, value, false); err != nil {
				return err
			}
		}
	}
	for len(keys) > 0 {
		if err := importNext(); err != nil {
			return err
		}
	}
	return nil
}

// finalValues returns the last value of each key that a batch changes, except in its series. The
// keys have their form on disk. The value of a deleted key is nil.
func (e *Engine) finalValues(b *batch) (map[string][]byte, error) {
	values := map[string][]byte{}
	for r := b.b.Reader(); ; {
		kind, key, value, ok, err := r.Next()
		switch {
		case !ok:
			return values, err
		case kind == pebble.InternalKeyKindSet:
			values[string(key)] = append([]byte{}, value...)
		case kind == pebble.InternalKeyKindDelete:
			values[string(key)] = nil
		default: // DeleteRange
			if err := e.markDeleted(values, bounds{key, value}); err != nil {
				return nil, err
			}
		}
	}
}

// markDeleted gives the value nil to the keys of a range: those in values, and those in pebble.
func (e *Engine) markDeleted(values map[string][]byte, b bounds) error {
	for key := range values {
		if key >= string(b.lo) && key < string(b.hi) {
			values[key] = nil
		}
	}
	it, err := e.db.NewIter(&pebble.IterOptions{LowerBound: b.lo, UpperBound: b.hi})
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		values[string(it.Key())] = nil
	}
	return it.Close()
}
