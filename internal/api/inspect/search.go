package inspect

import (
	"context"
	"regexp"
	"runtime"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	maxSearches  = 2 // at once
	searchWithin = 10 * time.Second
	usualHits    = 100
	mostHits     = 1000
	maxPattern   = 1000 // bytes
	// After each searchStep other goroutines get the processor.
	searchStep  = time.Millisecond
	reportEvery = 200 * time.Millisecond
	// An excerpt has so many bytes before and after the begin of the match.
	excerptBefore = 40
	excerptAfter  = 160
)

// matcher returns a function that finds the first match in a text, or -1.
func matcher(q *inspectpb.SearchRequest) (func(string) int, error) {
	pattern := q.Text
	switch {
	case pattern == "":
		return nil, status.Error(codes.InvalidArgument, "cairn: the search has no text")
	case len(pattern) > maxPattern:
		return nil, status.Errorf(codes.InvalidArgument,
			"cairn: the text of a search has at most %d bytes", maxPattern)
	case !q.Regexp && isASCII(pattern):
		pattern = strings.ToLower(pattern)
		return func(s string) int { return indexFold(s, pattern) }, nil
	case !q.Regexp:
		pattern = regexp.QuoteMeta(pattern)
	}
	re, err := regexp.Compile("(?i)" + pattern)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "cairn: %v",
			strings.ToValidUTF8(err.Error(), "?"))
	}
	return func(s string) int {
		if at := re.FindStringIndex(s); at != nil {
			return at[0]
		}
		return -1
	}, nil
}

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= 0x80 {
			return false
		}
	}
	return true
}

// indexFold returns the position of the first match of an ASCII pattern in lower case, or -1. It
// ignores the case of ASCII letters.
func indexFold(s, pattern string) int {
	lower := pattern[0]
	upper := lower
	if 'a' <= lower && lower <= 'z' {
		upper -= 'a' - 'A'
	}
	// at[i] is the next position of lower or upper, or len(s).
	next := func(c byte, from int) int {
		if i := strings.IndexByte(s[from:], c); i >= 0 {
			return from + i
		}
		return len(s)
	}
	at := [2]int{next(lower, 0), next(upper, 0)}
	for {
		i := min(at[0], at[1])
		if i+len(pattern) > len(s) {
			return -1
		}
		if sameFold(s[i:i+len(pattern)], pattern) {
			return i
		}
		if at[0] == i {
			at[0] = next(lower, i+1)
		}
		if at[1] == i {
			at[1] = next(upper, i+1)
		}
	}
}

func sameFold(s, lower string) bool {
	for i := range len(s) {
		c := s[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != lower[i] {
			return false
		}
	}
	return true
}

// Search implements inspectpb.InspectServer.
func (s *Server) Search(q *inspectpb.SearchRequest,
	st grpc.ServerStreamingServer[inspectpb.SearchBatch]) error {
	k, err := s.readable(st.Context(), rangeOf(q.Key, q.RangeEnd))
	if err != nil {
		return err
	}
	find, err := matcher(q)
	if err != nil {
		return err
	}
	select {
	case s.searches <- struct{}{}:
		defer func() { <-s.searches }()
	default:
		return status.Errorf(codes.ResourceExhausted,
			"cairn: %d searches are running on this member: try again later", maxSearches)
	}
	return (&search{q: q, keyspace: k, find: find, send: st.Send}).run(st.Context())
}

type search struct {
	*keyspace
	q    *inspectpb.SearchRequest
	find func(string) int
	send func(*inspectpb.SearchBatch) error
}

func (x *search) run(ctx context.Context) error {
	began := time.Now()
	step, told := began, began
	left := atMost(x.q.Limit, usualHits, mostHits)
	batch := &inspectpb.SearchBatch{Count: int64(x.keys)}
	var err error
	x.each("", func(kv mvcc.Entry) bool {
		now := time.Now()
		if left == 0 || now.Sub(began) > searchWithin {
			batch.Next = []byte(kv.Key())
			return false
		}
		if now.Sub(step) > searchStep {
			runtime.Gosched()
			step = time.Now()
			if err = ctx.Err(); err == nil && now.Sub(told) > reportEvery {
				err = x.send(batch)
				batch = &inspectpb.SearchBatch{Count: batch.Count, Searched: batch.Searched}
				told = now
			}
			if err != nil {
				return false
			}
		}
		batch.Searched++
		var h *inspectpb.Hit
		if h, err = x.look(kv); h != nil {
			batch.Hits = append(batch.Hits, h)
			left--
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	batch.Done = true
	return x.send(batch)
}

// look returns the hit in a record, nil if there is none.
func (x *search) look(e mvcc.Entry) (*inspectpb.Hit, error) {
	inKey := x.find(e.Key()) >= 0
	if !inKey && !x.q.Values {
		return nil, nil
	}
	kv, err := x.kv.Load(e)
	if err == wire.ErrCompacted { // the key has changed since the search began
		if inKey {
			return &inspectpb.Hit{Row: rowOf(e)}, nil
		}
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	value := kv.Fields().Value
	if inKey {
		return &inspectpb.Hit{Row: rowOf(e), Excerpt: excerpt(value, 0)}, nil
	}
	if i := x.find(value); i >= 0 {
		return &inspectpb.Hit{Row: rowOf(e), Excerpt: excerpt(value, i), InValue: true}, nil
	}
	return nil, nil
}

// excerpt returns the part of a value around a position as valid UTF-8.
func excerpt(value string, at int) string {
	return strings.ToValidUTF8(value[max(0, at-excerptBefore):min(len(value), at+excerptAfter)],
		"\uFFFD")
}
