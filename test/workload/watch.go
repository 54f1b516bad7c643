package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// Event is an event that a watcher got.
type Event struct {
	*mvccpb.Event
	At time.Duration // since the history began
}

// Watcher records the events of one watch.
type Watcher struct {
	history *History
	prefix  string
	from    int64
	grown   chan struct{} // has a token after new events
	ended   chan struct{}
	err     error // why the watch has ended

	mu     sync.Mutex
	events []Event
}

// Watch watches the keys with a prefix from a revision on, until ctx ends.
func (h *History) Watch(ctx context.Context, c Client, prefix string, from int64) *Watcher {
	w := &Watcher{history: h, prefix: prefix, from: from, grown: make(chan struct{}, 1),
		ended: make(chan struct{})}
	go func() {
		defer close(w.ended)
		w.err = c.Watch(ctx, prefix, from, func(e *mvccpb.Event) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.events = append(w.events, Event{e, h.Now()})
			select {
			case w.grown <- struct{}{}:
			default:
			}
		})
	}()
	return w
}

// Events returns the events so far.
func (w *Watcher) Events() []Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clip(w.events)
}

// Check waits until the watcher has reached the last acknowledged change of the history. It returns
// an error unless the watcher got each change up to there once and in order. Of the keys that the
// history does not know, it checks only the order and the versions.
func (w *Watcher) Check(ctx context.Context) error {
	goal := int64(0)
	for _, o := range w.history.Ops() {
		if o.Changed() && strings.HasPrefix(o.Key, w.prefix) && o.Rev >= w.from {
			goal = max(goal, o.Rev)
		}
	}
	for why := ""; ; {
		events, at := w.Events(), int64(0)
		if len(events) > 0 {
			at = events[len(events)-1].Kv.ModRevision
		}
		if at >= goal {
			return checkEvents(w.history.Ops(), events, w.prefix, w.from)
		}
		if why != "" {
			return fmt.Errorf("the watcher is at revision %d of %d: %s", at, goal, why)
		}
		select {
		case <-w.grown:
		case <-w.ended:
			why = fmt.Sprint("the watch has ended: ", w.err)
		case <-ctx.Done():
			why = "it gets no more events"
		}
	}
}

// checkEvents checks events against a history that has all operations that began before them.
func checkEvents(ops []Op, events []Event, prefix string, from int64) error {
	type change struct {
		key   string
		value string
		rev   int64 // 0 for a write without a response
	}
	ours, unused := map[string]bool{}, map[change]int{}
	for _, o := range ops {
		ours[o.Key] = true
		if o.Changed() {
			unused[change{o.Key, o.Value, o.Rev}]++
		} else if o.unknown() {
			unused[change{o.Key, o.Value, 0}]++
		}
	}
	got, last, at := map[change]bool{}, map[string]*mvccpb.KeyValue{}, from
	for _, e := range events {
		c := change{string(e.Kv.Key), string(e.Kv.Value), e.Kv.ModRevision}
		unknown, before := change{c.key, c.value, 0}, last[c.key]
		switch {
		case c.rev < at:
			return fmt.Errorf("the watcher got revision %d after %d", c.rev, at)
		case got[c]:
			return fmt.Errorf("the watcher got %s of revision %d twice", c.key, c.rev)
		case before != nil && e.Type == mvccpb.PUT && e.Kv.Version != before.Version+1:
			return fmt.Errorf("the watcher got version %d of %s after version %d", e.Kv.Version,
				c.key, before.Version)
		case unused[c] > 0:
			unused[c]--
		case unused[unknown] > 0:
			unused[unknown]--
		case ours[c.key]:
			return fmt.Errorf("the watcher got a change that nobody made: %v", e.Event)
		}
		got[c], last[c.key], at = true, e.Kv, c.rev
	}
	for _, o := range ops {
		if o.Err != nil || !strings.HasPrefix(o.Key, prefix) || len(events) == 0 {
			continue
		}
		missed := func(value string, rev int64) bool {
			return rev >= from && rev <= at && !got[change{o.Key, value, rev}]
		}
		if o.Changed() && missed(o.Value, o.Rev) || o.Seen != "" && missed(o.Seen, o.Mod) {
			return fmt.Errorf("the watcher has missed a change that a client knows: %v", o)
		}
	}
	return nil
}
