package mem

import (
	"slices"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// view is a copy-on-write picture of the content.
type view struct {
	owner    *Engine
	at       *state
	released atomic.Bool
}

func (v *view) check(s engine.Space) error {
	if err := v.owner.readable(); err != nil {
		return err
	}
	switch {
	case v.released.Load():
		return engine.ErrReleased
	case !s.Valid():
		return engine.ErrSpace
	}
	return nil
}

// Get implements engine.View.
func (v *view) Get(s engine.Space, key []byte) ([]byte, bool, error) {
	if err := v.check(s); err != nil {
		return nil, false, err
	}
	value, ok := v.at.Get(join(s, key))
	if !ok {
		return nil, false, nil
	}
	return append([]byte{}, value...), true, nil
}

// Scan implements engine.View. It erases each pair after fn has returned. So tests notice a caller
// that keeps a pair: on the disk engine, that caller would read memory that is freed.
func (v *view) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	if err := v.check(s); err != nil {
		return err
	}
	end := upper(s, hi)
	var err error
	var pair []byte
	v.at.Ascend(join(s, lo), func(k string, value []byte) bool {
		if k >= end {
			return false
		}
		pair = append(append(pair[:0], k[1:]...), value...)
		n := len(k) - 1
		more := fn(pair[:n:n], slices.Clip(pair[n:]))
		if clear(pair); !more {
			return false
		}
		err = v.check(s)
		return err == nil
	})
	return err
}

// Release implements engine.View.
func (v *view) Release() { v.released.Store(true) }

// Records implements engine.View.
func (v *view) Records(n int, key func(int) []byte, fn func([]byte) bool) error {
	return engine.GetEach(v.Get, n, key, fn)
}
