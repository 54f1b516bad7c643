// Package latency counts how long things take, for the console and the doctor. The histograms of
// /metrics have the buckets of etcd, which are too wide for them: the first ends at 1 ms.
package latency

import (
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	fineBits = 3  // each power of two has 8 buckets
	allBits  = 27 // of microseconds: all that takes over two minutes is in the last bucket
	buckets  = (allBits - fineBits + 1) << fineBits
)

// Histogram counts durations. Any goroutine may use it. A nil Histogram counts nothing.
type Histogram struct {
	counts [buckets]atomic.Uint32
}

// Add counts one duration.
func (h *Histogram) Add(took time.Duration) {
	if h == nil {
		return
	}
	h.counts[bucketOf(took)].Add(1)
}

func bucketOf(took time.Duration) int {
	us := uint32(min(max(took.Microseconds(), 0), 1<<allBits-1))
	shift := max(0, bits.Len32(us)-fineBits-1)
	return shift<<fineBits + int(us>>shift)
}

// Take empties the histogram. It returns the number of durations, and their 99th percentile. That
// is the end of a bucket, so it is too long by up to an eighth, or a microsecond.
func (h *Histogram) Take() (n uint64, p99 time.Duration) {
	if h == nil {
		return 0, 0
	}
	var counts [buckets]uint32
	for i := range counts {
		counts[i] = h.counts[i].Swap(0)
	}
	return percentile99(&counts)
}

func percentile99(counts *[buckets]uint32) (n uint64, p99 time.Duration) {
	for _, count := range counts {
		n += uint64(count)
	}
	for i, longer := buckets-1, uint64(0); i >= 0; i-- {
		if longer += uint64(counts[i]); longer > n/100 {
			shift := max(0, i>>fineBits-1)
			return n, time.Duration(i-shift<<fineBits+1) << shift * time.Microsecond
		}
	}
	return 0, 0
}

// Set has the histograms of the charts. The zero Set counts nothing.
type Set struct {
	Reads  *Histogram // requests that only read keys
	Writes *Histogram // requests that may change keys
	Syncs  *Histogram // of the log

	Failed func() float64 // the number of failed requests since the start; may be nil
}

// NewSet returns a Set that counts.
func NewSet() Set { return Set{Reads: &Histogram{}, Writes: &Histogram{}, Syncs: &Histogram{}} }
