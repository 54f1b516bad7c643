package inspect

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// The sizes of the mostPrefixes largest prefixes and keys are kept for an hour by the minute,
	// and for a day by ten minutes.
	mostPrefixes = 512
	maxDepth     = 16 // levels of a key that are looked at
	byMinute     = 61
	byTenMinutes = 145
)

// growth remembers how large prefixes were.
type growth struct {
	mu      sync.Mutex
	minutes []sizes // the newest last
	tens    []sizes
}

// sizes has the sizes of the largest prefixes at one moment.
type sizes struct {
	at       time.Time
	revision int64
	prefixes []prefixSize // sorted by name
	floor    int64        // a prefix that is not in the list had at most so many bytes
}

type prefixSize struct {
	name  string
	bytes int64
}

// nameOfKey is the name of a single key among the sizes. It is short, and it is that of no prefix.
func nameOfKey(key string) string {
	sum := sha256.Sum256([]byte(key))
	return string(sum[:12]) + "k"
}

// isMeasured reports whether measure looks at prefixes like this one.
func isMeasured(prefix string) bool {
	levels := strings.Count(prefix, string(separator))
	return prefix == "" || (strings.HasSuffix(prefix, string(separator)) && levels <= maxDepth)
}

// measure finds the largest prefixes of all levels, and the largest keys. Evenly spaced bytes hit
// each one that has a noticeable part of the whole.
func measure(kv mvcc.View, now time.Time) sizes {
	whole := kv.Bytes(wire.Range{})
	out := sizes{at: now, revision: kv.Rev(), floor: whole / samples}
	found := map[string]int64{"": whole}
	last := ""
	for i := range int64(samples) {
		record := kv.AtByte(wire.Range{}, whole*i/samples+whole/samples/2)
		if record == "" {
			break
		}
		key := record.Key()
		if key == last {
			continue
		}
		last = key
		if bytes := kv.Bytes(wire.One(key)); bytes > out.floor {
			found[nameOfKey(key)] = bytes
		}
		for at, depth := 0, 0; depth < maxDepth; depth++ {
			n := strings.IndexByte(key[at:], separator)
			if n < 0 {
				break
			}
			at += n + 1
			if _, ok := found[key[:at]]; !ok {
				found[key[:at]] = kv.Bytes(wire.Prefix(key[:at]))
			}
		}
	}
	for name, bytes := range found {
		out.prefixes = append(out.prefixes, prefixSize{name, bytes})
	}
	slices.SortFunc(out.prefixes, func(a, b prefixSize) int {
		return cmp.Compare(b.bytes, a.bytes)
	})
	if len(out.prefixes) > mostPrefixes {
		out.floor = max(out.floor, out.prefixes[mostPrefixes].bytes)
		out.prefixes = slices.Clone(out.prefixes[:mostPrefixes])
	}
	for i := range out.prefixes {
		out.prefixes[i].name = strings.Clone(out.prefixes[i].name) // the record may be large
	}
	slices.SortFunc(out.prefixes, func(a, b prefixSize) int {
		return strings.Compare(a.name, b.name)
	})
	return out
}

// of returns the size of a prefix. If exact is false, the prefix had at most so many bytes.
func (s *sizes) of(name string) (bytes int64, exact bool) {
	i := sort.Search(len(s.prefixes), func(i int) bool { return s.prefixes[i].name >= name })
	if i < len(s.prefixes) && s.prefixes[i].name == name {
		return s.prefixes[i].bytes, true
	}
	return s.floor, false
}

// shrunkIn returns a function that says whether a longer prefix than the given one is smaller now.
func (s *sizes) shrunkIn(now *tree) func(prefix string) bool {
	var shrunk []string
	for _, p := range s.prefixes {
		r := wire.Prefix(p.name)
		if isMeasured(p.name) && now.covers(r) && now.in(r).bytes < p.bytes {
			shrunk = append(shrunk, p.name)
		}
	}
	return func(prefix string) bool {
		return slices.ContainsFunc(shrunk, func(name string) bool {
			return name != prefix && strings.HasPrefix(name, prefix)
		})
	}
}

// add keeps the sizes of this minute.
func (g *growth) add(s sizes) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.minutes = append(g.minutes, s); len(g.minutes) > byMinute {
		g.minutes = slices.Clone(g.minutes[1:])
	}
	if n := len(g.tens); n > 0 && s.at.Sub(g.tens[n-1].at) < 10*time.Minute-time.Second {
		return
	}
	if g.tens = append(g.tens, s); len(g.tens) > byTenMinutes {
		g.tens = slices.Clone(g.tens[1:])
	}
}

// before returns the sizes at the begin of a span that ends now, or the oldest ones that are known.
func (g *growth) before(span time.Duration, now time.Time) (s sizes, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	list := g.minutes
	if span > time.Hour {
		list = g.tens
	}
	if len(list) == 0 {
		return sizes{}, false
	}
	// half a minute more or less is the same moment
	i := sort.Search(len(list), func(i int) bool {
		return list[i].at.After(now.Add(-span - 30*time.Second))
	})
	return list[min(i, len(list)-1)], true
}
