package watch

import (
	"cmp"
	"errors"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
)

// TreeSource provides the v2 keyspace, so that a waiter can read its history.
type TreeSource interface{ Tree() *v2tree.View }

// pathQueue is the largest number of events that wait for one watcher of the v2 API. A watcher with
// more events is dropped (W-40).
const pathQueue = 100

// ErrDropped reports that a watcher of the v2 API has ended, because it was too slow or because a
// snapshot has replaced the state. The client must read the keys again.
var ErrDropped = errors.New("watch: the watcher was dropped")

// Paths sends events of the v2 keyspace to its watchers. The goroutine that applies entries calls
// Publish, which never waits. The cost of an event grows with the depth of its path and the number
// of watchers that get it.
type Paths struct {
	source TreeSource

	mu    sync.Mutex
	index uint64                          // index of the last published event
	exact map[string]map[*Waiter]struct{} // watchers of one node, by path
	deep  map[string]map[*Waiter]struct{} // recursive watchers, by path
	// all watched paths, to find those below a removed directory
	all ordered.Set[string]
	n   int
}

// NewPaths returns a hub for a v2 keyspace at an index.
func NewPaths(source TreeSource, index uint64) *Paths {
	return &Paths{source: source, index: index, exact: map[string]map[*Waiter]struct{}{},
		deep: map[string]map[*Waiter]struct{}{},
		all:  ordered.New(ordered.DefaultDegree, cmp.Less[string])}
}

// Waiter is one watch of a client for a path.
type Waiter struct {
	hub       *Paths
	path      string
	recursive bool
	next      uint64 // index from which on the waiter still needs events

	events  []*v2tree.Event // events to be taken, guarded by the hub's mutex
	dropped bool
	behind  bool // history has more events for the waiter
	wake    chan struct{}
}

// Watch starts a watch for events of a path with an index of at least from, or with the next one
// for 0. Events in the history come first. The returned index is the present one.
func (p *Paths) Watch(path string, recursive bool, from uint64) (*Waiter, uint64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.source.Tree()
	w := &Waiter{hub: p, path: path, recursive: recursive, next: from, wake: make(chan struct{}, 1)}
	if from == 0 {
		w.next = v.Index + 1
	}
	if err := w.recall(v); err != nil {
		return nil, v.Index, err
	}
	by := p.exact
	if recursive {
		by = p.deep
	}
	if by[path] == nil {
		by[path] = map[*Waiter]struct{}{}
		p.all.Set(path)
	}
	by[path][w] = struct{}{}
	p.n++
	if len(w.events) > 0 {
		w.wake <- struct{}{}
	}
	return w, v.Index, nil
}

// recall reads events from history, up to pathQueue of them. If there are more, the waiter stays
// behind, and Take calls recall again.
func (w *Waiter) recall(v *v2tree.View) error {
	for w.next <= v.Index && len(w.events) < pathQueue {
		e, err := v.Search(w.path, w.recursive, w.next)
		if err != nil {
			return err
		}
		if e == nil {
			w.next = v.Index + 1
			break
		}
		w.events = append(w.events, e)
		w.next = e.Index + 1
	}
	w.behind = w.next <= v.Index
	return nil
}

// Len returns the number of watchers.
func (p *Paths) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.n
}

// Publish passes events to the watchers.
func (p *Paths) Publish(events []*v2tree.Event) {
	if len(events) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range events {
		p.index = e.Index
		if p.n == 0 || e.Refresh || e.Action == v2tree.Internal {
			continue
		}
		p.tell(e)
	}
}

func (p *Paths) tell(e *v2tree.Event) {
	path := e.Node.Path
	offer(p.exact[path], e)
	offer(p.deep[path], e)
	for up := path; up != "/"; {
		if up = up[:strings.LastIndexByte(up, '/')]; up == "" {
			up = "/"
		}
		if ws := p.deep[up]; len(ws) > 0 && !v2tree.Hidden(path, up) {
			offer(ws, e)
		}
	}
	if e.Action.Removes() && e.Node.Dir {
		p.all.Ascend(path+"/", func(under string) bool {
			if !strings.HasPrefix(under, path+"/") {
				return false
			}
			if e.Existed(under) {
				offer(p.exact[under], e)
				offer(p.deep[under], e)
			}
			return true
		})
	}
}

func offer(ws map[*Waiter]struct{}, e *v2tree.Event) {
	for w := range ws {
		if e.Index < w.next || w.dropped || w.behind {
			continue
		}
		if len(w.events) >= pathQueue {
			w.drop()
			continue
		}
		w.events = append(w.events, e)
		w.signal()
	}
}

// Reset drops all watchers. It is called when a snapshot has replaced the state, because the events
// in between are unknown.
func (p *Paths) Reset(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.index = index
	for _, by := range []map[string]map[*Waiter]struct{}{p.exact, p.deep} {
		for _, ws := range by {
			for w := range ws {
				w.drop()
			}
		}
	}
}

func (w *Waiter) drop() {
	w.dropped, w.events = true, nil
	w.signal()
}

func (w *Waiter) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Wake returns a channel that holds a value while there may be events to take.
func (w *Waiter) Wake() <-chan struct{} { return w.wake }

// Take removes and returns the events that have arrived, in the order of their indexes.
func (w *Waiter) Take() ([]*v2tree.Event, error) {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	if w.dropped {
		return nil, ErrDropped
	}
	e := w.events
	w.events = nil
	if w.behind {
		if err := w.recall(w.hub.source.Tree()); err != nil {
			w.drop()
		} else if len(w.events) > 0 {
			w.signal()
		}
	}
	return e, nil
}

// Close ends the watch.
func (w *Waiter) Close() {
	p := w.hub
	p.mu.Lock()
	defer p.mu.Unlock()
	by, other := p.exact, p.deep
	if w.recursive {
		by, other = other, by
	}
	if _, ok := by[w.path][w]; !ok {
		return
	}
	p.n--
	delete(by[w.path], w)
	if len(by[w.path]) == 0 {
		delete(by, w.path)
		if len(other[w.path]) == 0 {
			p.all.Delete(w.path)
		}
	}
}
