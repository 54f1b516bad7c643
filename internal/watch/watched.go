package watch

import (
	"maps"
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Ranges returns the ranges that the stream watches, in any order.
func (s *Stream) Ranges() []wire.Range {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.subs))
}
