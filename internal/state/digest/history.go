package digest

import "sort"

// maxChanges bounds a History. A member asks for a recent index, so a second of changes is enough.
const maxChanges = 1 << 15

// History has the last changes of a checksum. Later calls of Add do not affect a copy.
type History[T comparable] []change[T]

type change[T comparable] struct {
	index uint64
	sum   T
}

// Add records the checksum after the log entry with an index.
func (h *History[T]) Add(index uint64, sum T) {
	if n := len(*h); n == 0 || (*h)[n-1].sum != sum {
		*h = append((*h)[max(0, n+1-maxChanges):], change[T]{index, sum})
	}
}

// At returns the checksum after a log entry. ok is false if the history begins later.
func (h History[T]) At(index uint64) (sum T, ok bool) {
	i := sort.Search(len(h), func(i int) bool { return h[i].index > index })
	if i == 0 {
		return sum, false
	}
	return h[i-1].sum, true
}
