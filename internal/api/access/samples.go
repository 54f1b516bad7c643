package access

import (
	"cmp"
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// SampleSeconds is how long samples are kept.
	SampleSeconds = 60
	// MaxSampleKey is the number of bytes that are kept of a key.
	MaxSampleKey = 192
	// samplesWanted is the number of operations of a kind of call that are kept in a second. If
	// there are fewer, all are kept.
	samplesWanted = 1000
)

// Samples keeps some of the reads and writes of the last minute, so that their rates can be
// grouped by prefix and user afterwards. Each stands for a number of operations.
type Samples struct {
	kinds [Operations + 1]kind // by Rate

	mu      sync.Mutex
	seconds [SampleSeconds + 1]second // the present one is seconds[at]
	at      int
	filled  int // number of full seconds
}

// kind is a kind of call. One call of every is kept, so that the kinds with few calls are complete.
type kind struct {
	every atomic.Uint32 // 0 stands for 1
	kept  int           // operations in this second; guarded by Samples.mu
	sum   uint64        // the number of operations that they stand for
}

type second struct {
	reads  []Sample
	writes []Sample
}

// Sample is one operation that was kept.
type Sample struct {
	Key    string // the begin of the key, or of the first key of a range
	User   string // or the host of a caller without a user
	Weight uint32 // number of operations that it stands for
	Added  int64  // bytes, by the keys as they were when it came. It may be negative
}

// Take keeps the operations of a call, or not. count adds them to a cost, as for GRPC.Allow.
func (s *Samples) Take(ctx context.Context, g *GRPC, of Rate, count func(*Cost)) {
	k := &s.kinds[of]
	if every := k.every.Load(); every <= 1 || rand.Uint32N(every) == 0 {
		s.keep(ctx, g, k, max(1, every), count)
	}
}

func (s *Samples) keep(ctx context.Context, g *GRPC, k *kind, weight uint32, count func(*Cost)) {
	caller := g.CallerOf(ctx)
	user := cmp.Or(caller.User, address.Host(caller.Address))
	s.mu.Lock()
	defer s.mu.Unlock()
	now := &s.seconds[s.at]
	count(&Cost{seen: func(r wire.Range, write bool, size int64) {
		one := Sample{Key: strings.Clone(r.Lo[:min(len(r.Lo), MaxSampleKey)]), User: user,
			Weight: weight}
		if size != sizeUnknown {
			one.Added = size - g.View().KV.Bytes(r)
		}
		if write {
			now.writes = append(now.writes, one)
		} else {
			now.reads = append(now.reads, one)
		}
		k.sum += uint64(weight)
		if k.kept++; k.kept%samplesWanted == 0 { // more than in the second before
			k.every.Store(2 * max(1, k.every.Load()))
		}
	}})
}

// Tick ends a second, and returns the numbers of operations in it. Its owner calls it every second.
func (s *Samples) Tick() (reads, writes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.kinds {
		k := &s.kinds[i]
		k.every.Store(uint32((k.sum + samplesWanted - 1) / samplesWanted))
		k.kept, k.sum = 0, 0
	}
	for _, one := range s.seconds[s.at].reads {
		reads += uint64(one.Weight)
	}
	for _, one := range s.seconds[s.at].writes {
		writes += uint64(one.Weight)
	}
	s.at = (s.at + 1) % len(s.seconds)
	s.filled = min(s.filled+1, SampleSeconds)
	s.seconds[s.at] = second{} // a reader may still have the old slices
	return reads, writes
}

// last returns the full seconds.
func (s *Samples) last() (out []second) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := 1; i <= s.filled; i++ {
		out = append(out, s.seconds[(s.at+len(s.seconds)-i)%len(s.seconds)])
	}
	return out
}

// Reads returns the reads of each second of the last minute that were kept.
func (s *Samples) Reads() (out [][]Sample) {
	for _, x := range s.last() {
		out = append(out, x.reads)
	}
	return out
}

// Writes does the same for writes.
func (s *Samples) Writes() (out [][]Sample) {
	for _, x := range s.last() {
		out = append(out, x.writes)
	}
	return out
}

// Since returns how long a time the samples cover.
func (s *Samples) Since() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Duration(s.filled) * time.Second
}
