package snapshot

import (
	"bytes"
	"context"
	"errors"
	"iter"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

var errReadOnly = errors.New("snapshot: a database file cannot be changed")

// reader is a database file as an engine that only reads.
type reader struct{ f *File }

var _ engine.Engine = reader{}

// Engine returns the file as an engine, for packages that read a state from one. It cannot be
// changed. A scan reads the file from the beginning of its bucket, so the engine is for few and
// large scans. Close does not close the file.
func (f *File) Engine() engine.Engine { return reader{f} }

// errStop ends a scan early.
var errStop = errors.New("stop")

// Scan implements engine.Engine.
func (r reader) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	if !s.Valid() {
		return engine.ErrSpace
	}
	err := r.f.Each(s.Bucket(), func(key, value []byte) error {
		if bytes.Compare(key, lo) < 0 {
			return nil
		}
		if hi != nil && bytes.Compare(key, hi) >= 0 || !fn(key, value) {
			return errStop
		}
		return nil
	})
	if err == errStop {
		return nil
	}
	return err
}

// Get implements engine.Engine.
func (r reader) Get(s engine.Space, key []byte) (value []byte, ok bool, err error) {
	err = r.Scan(s, key, nil, func(k, v []byte) bool {
		if ok = bytes.Equal(k, key); ok {
			value = bytes.Clone(v)
		}
		return false
	})
	return value, ok, err
}

// Record implements engine.Engine.
func (r reader) Record(key []byte) ([]byte, bool, error) { return r.Get(engine.Key, key) }

// Records implements engine.Engine.
func (r reader) Records(n int, key func(int) []byte, fn func([]byte) bool) error {
	return engine.GetEach(r.Get, n, key, fn)
}

// View implements engine.Engine.
func (r reader) View() engine.View { return r }

// Release implements engine.View.
func (r reader) Release() {}

// NewBatch implements engine.Engine.
func (r reader) NewBatch() engine.Batch { return noBatch{} }

// Commit implements engine.Engine.
func (r reader) Commit(engine.Batch) error { return errReadOnly }

// Flush implements engine.Engine.
func (r reader) Flush() error { return nil }

// HasBacklog implements engine.Engine.
func (reader) HasBacklog() bool { return false }

// Monitor implements engine.Engine. A file has no owner.
func (reader) Monitor() *engine.Monitor { return new(engine.Monitor) }

// Size implements engine.Engine.
func (r reader) Size() engine.Sizes {
	return engine.Sizes{Total: r.f.Size(), InUse: r.f.Size()}
}

// Close implements engine.Engine.
func (r reader) Close() error { return nil }

// noBatch takes changes that Commit then refuses.
type noBatch struct{}

func (noBatch) Set(engine.Space, []byte, []byte)               {}
func (noBatch) Delete(engine.Space, []byte)                    {}
func (noBatch) SetAll(engine.Space, iter.Seq2[[]byte, []byte]) {}
func (noBatch) DeleteRange(engine.Space, []byte, []byte)       {}
func (noBatch) Len() int                                       { return 0 }
func (noBatch) Bytes() int                                     { return 0 }

// Prefetch implements engine.Engine. No member runs on a file, so nobody waits for it.
func (reader) Prefetch(context.Context, []byte, []byte, int64) {}
