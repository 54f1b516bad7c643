package archive

import (
	"cmp"
	"context"
	"io"
	"iter"
	"sync"

	"golang.org/x/sync/semaphore"
)

// The bounds of the objects that are fetched before a reader needs them.
const (
	aheadObjects = 64
	aheadLog     = objectBytes // a replay is slower than a download
	aheadParts   = 4 * partBytes
)

// prefetcher gets objects in parallel, and hands them out in order.
type prefetcher struct {
	ctx     context.Context
	cancel  func()
	queue   chan *fetched
	memory  *semaphore.Weighted
	running sync.WaitGroup
}

type fetched struct {
	name   string
	weight int64
	done   chan struct{}
	data   []byte
	err    error
}

// prefetch takes names with their expected sizes.
func (a *Archive) prefetch(
	ctx context.Context, aheadBytes int64, names iter.Seq2[string, int64],
) *prefetcher {
	p := &prefetcher{queue: make(chan *fetched, aheadObjects),
		memory: semaphore.NewWeighted(aheadBytes)}
	p.ctx, p.cancel = context.WithCancel(ctx)
	p.running.Go(func() {
		defer close(p.queue)
		for name, size := range names {
			// The least weight keeps the queue from filling up.
			f := &fetched{name: name, done: make(chan struct{}),
				weight: min(max(size, aheadBytes/aheadObjects), aheadBytes)}
			if p.memory.Acquire(p.ctx, f.weight) != nil {
				return
			}
			p.queue <- f
			p.running.Go(func() {
				defer close(f.done)
				f.data, f.err = a.get(p.ctx, name)
			})
		}
	})
	return p
}

func (p *prefetcher) next() (name string, data []byte, _ error) {
	f, ok := <-p.queue
	if !ok {
		return "", nil, cmp.Or(p.ctx.Err(), io.ErrUnexpectedEOF)
	}
	<-f.done
	p.memory.Release(f.weight)
	return f.name, f.data, f.err
}

func (p *prefetcher) close() {
	p.cancel()
	p.running.Wait()
}

// logSizes yields the names and sizes of log objects with ascending numbers.
func (a *Archive) logSizes(
	ctx context.Context, timeline string, numbers iter.Seq[uint64],
) iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		sizes, listed := map[string]int64{}, ""
		for n := range numbers {
			if folder := logFolder(timeline, n); folder != listed {
				clear(sizes)
				listed = folder
				// Without sizes, fewer objects come at once.
				items, _ := a.Store.List(ctx, folder, nameBefore(n, n))
				for _, item := range items {
					sizes[folder+"/"+item.Name] = item.Size
				}
			}
			if name := logName(timeline, n); !yield(name, cmp.Or(sizes[name], objectBytes)) {
				return
			}
		}
	}
}

// logObjects yields the log objects from first to last. It decodes one while the caller works on
// the one before.
func (a *Archive) logObjects(
	ctx context.Context, timeline string, first, last uint64,
) iter.Seq2[*logObject, error] {
	return func(yield func(*logObject, error) bool) {
		if first > last {
			return
		}
		ctx, cancel := context.WithCancel(ctx)
		numbers := func(yield func(uint64) bool) {
			for n := first; n <= last && yield(n); {
				n++
			}
		}
		p := a.prefetch(ctx, aheadLog, a.logSizes(ctx, timeline, numbers))
		defer p.close()
		defer cancel()
		decoded := make(chan *logObject)
		var failed error
		p.running.Go(func() {
			defer close(decoded)
			for n := first; n <= last && failed == nil; n++ {
				var o *logObject
				name, sealed, err := p.next()
				if err == nil {
					o, err = a.openLog(name, sealed)
				}
				if failed = err; err != nil {
					return
				}
				select {
				case decoded <- o:
				case <-ctx.Done():
					failed = ctx.Err()
				}
			}
		})
		for o := range decoded {
			if !yield(o, nil) {
				return
			}
		}
		if failed != nil {
			yield(nil, failed)
		}
	}
}
