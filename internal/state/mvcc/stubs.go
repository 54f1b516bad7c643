package mvcc

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// To look up one record in the engine costs more than to scan over maxGap small ones.
	maxGap = 8
	// A scan begins only for minScan records or more.
	minScan = 4
)

// wanted is a stub whose whole record has to be read.
type wanted struct {
	version
	at int // its position in the list of records
}

// RangeInMemory is Range without the engine, for a request that neither has a revision nor sorts
// by value. If whole is false, some records lack their values until LoadValues.
func (v View) RangeInMemory(q *wire.RangeRequest) (res Result, whole bool, err error) {
	keys := *q
	keys.KeysOnly = true
	if res, err = v.Range(&keys); q.KeysOnly {
		return res, true, err
	}
	res.Strip = StripNothing
	isStub := func(kv wire.KV) bool { return evictedOf(kv) > 0 }
	return res, !slices.ContainsFunc(res.KVs, isStub), err
}

// WithoutIndex returns a view for LoadValues alone. It stays valid, and keeps no memory.
func (v View) WithoutIndex() View { return View{eng: v.eng} }

// LoadValues completes a result of RangeInMemory.
func (v View) LoadValues(res *Result) error { return v.loadAll(res.KVs) }

// loadAll replaces the stubs among records of the arena by whole records.
func (v View) loadAll(kvs []wire.KV) error {
	var size, count int64
	for _, kv := range kvs {
		if n := evictedOf(kv); n > 0 {
			size, count = size+int64(n), count+1
		}
	}
	if size == 0 {
		return nil
	}
	if err := v.charge(size); err != nil {
		return err
	}
	stubs := make([]wanted, 0, count)
	for i, kv := range kvs {
		if evictedOf(kv) > 0 {
			stubs = append(stubs, wanted{versionOf(kv), i})
		}
	}
	// In this order, the engine reads each of its blocks once.
	slices.SortFunc(stubs, func(a, b wanted) int { return a.rev().Compare(b.rev()) })
	var err error
	for len(stubs) > 0 && err == nil {
		if s := stubs[0]; len(stubs) >= minScan && together(kvs, stubs[:minScan]) {
			stubs, err = v.scanStubs(kvs, stubs)
		} else {
			kvs[s.at], err = v.read(kvs[s.at].Key(), s.version)
			stubs = stubs[1:]
		}
	}
	return err
}

// together guesses whether the engine has few bytes between some records. It assumes that each
// revision between them has one record, which is as large as the next wanted one.
func together(kvs []wire.KV, stubs []wanted) bool {
	for i, next := range stubs[1:] {
		between := next.main - stubs[i].main + int64(next.sub) - 1
		if next.main == stubs[i].main {
			between -= int64(stubs[i].sub)
		}
		if between > int64(maxGap/effort(evictedOf(kvs[next.at]))) {
			return false
		}
	}
	return true
}

// scanStubs reads the first records with one scan, up to a large gap. It returns the other ones.
func (v View) scanStubs(kvs []wire.KV, stubs []wanted) (rest []wanted, err error) {
	rest, skipped := stubs, 0
	from := wire.AppendRevKey(nil, rest[0].rev(), false)
	// Without an end, the engine would first write the tombstones of a large deletion.
	to := append(wire.AppendRevKey(nil, rest[len(rest)-1].rev(), false), 0)
	next := bytes.Clone(from)
	unread := v.eng.Scan(engine.Key, from, to, func(key, value []byte) bool {
		if !bytes.Equal(key, next) {
			skipped += effort(len(value))
			return skipped <= maxGap
		}
		s := rest[0]
		kvs[s.at], err = v.checked(bytes.Clone(value), kvs[s.at].Key(), s.version)
		more := err == nil && len(rest) > 1 && together(kvs, rest[:2])
		if rest, skipped = rest[1:], 0; more {
			next = wire.AppendRevKey(next[:0], rest[0].rev(), false)
		}
		return more
	})
	if len(rest) == len(stubs) {
		err = wire.ErrCompacted
	}
	return rest, cmp.Or(unread, err)
}
