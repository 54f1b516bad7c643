package watch

import (
	"math"

	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	perWatcher = 500 // bytes without its range; an estimate
	// A stream can always have watchers of freeBytes, whatever other streams have.
	freeBytes = 64 << 10
	// Watchers of more than longWatcher bytes are refused when 1/longShare of the quota is in use.
	longWatcher = 8 << 10
	longShare   = 8
)

func watcherBytes(r wire.Range) int64 { return perWatcher + int64(len(r.Lo)+len(r.Hi)) }

// charge counts a new watcher, unless it does not fit. The caller holds mu.
func (s *Stream) charge(r wire.Range) bool {
	q, n := s.cfg.Quota, watcherBytes(r)
	if q == nil {
		return true
	}
	limit := q.Size
	if n > longWatcher {
		limit /= longShare
	}
	if s.charged+n <= freeBytes {
		limit = math.MaxInt64
	}
	if !q.TryAdd(n, limit) {
		return false
	}
	s.charged += n
	return true
}

// refund returns bytes to the quota. The caller holds mu.
func (s *Stream) refund(n int64) {
	if q := s.cfg.Quota; q != nil {
		s.charged -= n
		q.Add(-n)
	}
}
