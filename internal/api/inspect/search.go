package inspect

import (
	"context"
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
	// A batch is sent when its keys have batchNames bytes.
	batchNames = 256 << 10
	// After each searchStep other goroutines get the processor.
	searchStep  = time.Millisecond
	reportEvery = 200 * time.Millisecond
	// An excerpt has so many bytes before and after the begin of the match.
	excerptBefore = 40
	excerptAfter  = 160
)

// Search implements inspectpb.InspectServer.
func (s *Server) Search(q *inspectpb.SearchRequest,
	st grpc.ServerStreamingServer[inspectpb.SearchBatch]) error {
	k, err := s.readable(st.Context(), rangeOf(q.Key, q.RangeEnd))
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
	ctx, cancel := context.WithTimeoutCause(st.Context(), searchWithin, errSlowSearch)
	defer cancel()
	find, err := matcher(ctx, q)
	if err != nil {
		return err
	}
	return (&search{q: q, keyspace: k, find: find, send: st.Send}).run(ctx)
}

var errSlowSearch = status.Error(codes.ResourceExhausted,
	"cairn: the search needs too long for one key: use a simpler expression")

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
	names := 0
	x.each("", func(kv mvcc.Entry) bool {
		if left == 0 {
			batch.Next = []byte(kv.Key())
			return false
		}
		now := time.Now()
		if now.Sub(step) > searchStep {
			runtime.Gosched()
			step = time.Now()
		}
		if now.Sub(told) > reportEvery || names > batchNames {
			if err = x.send(batch); err != nil {
				return false
			}
			batch = &inspectpb.SearchBatch{Count: batch.Count, Searched: batch.Searched}
			told, names = now, 0
		}
		var h *inspectpb.Hit
		if h, err = x.look(kv); ctx.Err() != nil { // the match may be incomplete
			if err = context.Cause(ctx); err == errSlowSearch && batch.Searched > 0 {
				batch.Next, err = []byte(kv.Key()), nil
			}
			return false
		}
		if err == wire.ErrCompacted && batch.Searched > 0 { // the next call has the new value
			batch.Next, err = []byte(kv.Key()), nil
			return false
		}
		if batch.Searched++; h != nil {
			batch.Hits = append(batch.Hits, h)
			left, names = left-1, names+len(kv.Key())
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
	if err == wire.ErrCompacted && inKey { // the key has changed since the search began
		return &inspectpb.Hit{Row: rowOf(e)}, nil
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
	part := value[max(0, at-excerptBefore):min(len(value), at+excerptAfter)]
	return strings.Clone(strings.ToValidUTF8(part, "\uFFFD")) // a hit must not keep the value
}
