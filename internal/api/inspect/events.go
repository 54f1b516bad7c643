package inspect

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	maxRanges   = 16
	newest      = 32 // changes in one batch
	eventsEvery = 100 * time.Millisecond
	// A stream without changes gets the revision in this interval, so that it can go on from there.
	quietEvery = 5 * time.Second

	feedChanges = 4096    // that the feed keeps
	feedBytes   = 4 << 20 // size of their keys
	// A stream that the feed has overtaken reads so many revisions from history at once.
	revisionsAtOnce = 1000
)

// feed keeps the latest changes for all calls of Events together. It is connected to the hub while
// there is such a call, and costs a writer one short copy for each change.
type feed struct {
	joining sync.Mutex // guards readers, and the connection to the hub
	readers int
	reading sync.Mutex // held for one step through history, which holds long records

	mu      sync.Mutex // taken while the hub is locked
	from    int64      // the first revision whose changes are all here
	to      int64      // the last one
	changes []change
	bytes   int
	// rewound is the revision to which the last heal went back. Each heal makes a new pointer.
	rewound atomic.Pointer[int64]
}

// change is a change without its value.
type change struct {
	revision int64
	time     int64 // Unix time in milliseconds
	key      string
	size     int
	lease    int64
	created  bool
	deleted  bool
}

func changeOf(c *wire.Change, time int64) change {
	f := c.KV.Fields()
	key := strings.Clone(f.Key) // the record may be large
	return change{revision: c.Rev.Main, time: time, key: key, size: len(f.Value),
		lease: f.LeaseID, deleted: c.Deleted(), created: f.CreateRevision == c.Rev.Main}
}

// join connects the feed to the hub. The caller calls leave at its end. next is the first revision
// that the feed will have.
func (f *feed) join(hub *watch.Hub) (next int64, leave func()) {
	f.joining.Lock()
	defer f.joining.Unlock()
	if f.readers++; f.readers == 1 {
		rev := hub.SetTap(f)
		f.mu.Lock()
		if f.to == 0 { // nothing was published meanwhile
			f.reset(rev)
		}
		f.mu.Unlock()
	}
	return hub.Rev() + 1, func() {
		f.joining.Lock()
		defer f.joining.Unlock()
		if f.readers--; f.readers == 0 {
			hub.SetTap(nil)
			f.mu.Lock()
			f.reset(0)
			f.mu.Unlock()
		}
	}
}

// reset forgets all changes. Those after revision rev follow.
func (f *feed) reset(rev int64) {
	f.from, f.to, f.changes, f.bytes = rev+1, rev, nil, 0
}

// Published implements watch.Tap.
func (f *feed) Published(rev int64, changes []wire.Change) {
	now := time.Now().UnixMilli()
	f.mu.Lock()
	defer f.mu.Unlock()
	if rev < f.to {
		f.rewound.Store(new(rev))
	}
	if len(changes) == 0 {
		f.reset(rev)
		return
	}
	if first := changes[0].Rev.Main; first != f.to+1 {
		f.reset(first - 1)
	}
	for i := range changes {
		if changes[i].Many != nil {
			f.reset(rev)
			return
		}
		c := changeOf(&changes[i], now)
		f.changes = append(f.changes, c)
		if f.bytes += len(c.key); len(f.changes) >= 2*feedChanges || f.bytes > feedBytes {
			f.shorten()
		}
	}
	f.to = rev
}

// shorten forgets the older half of the changes.
func (f *feed) shorten() {
	n := (len(f.changes) + 1) / 2
	for _, c := range f.changes[:n] {
		f.bytes -= len(c.key)
		f.from = c.revision + 1
	}
	rest := copy(f.changes, f.changes[n:])
	clear(f.changes[rest:])
	f.changes = f.changes[:rest]
}

// read calls fn for the changes from revision next on. If the feed has forgotten some of them, it
// returns the revisions up to which they have to be read from history.
func (f *feed) read(next int64, fn func(*change)) (to int64, complete bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if next < f.from {
		return f.from - 1, false
	}
	i := sort.Search(len(f.changes), func(i int) bool { return f.changes[i].revision >= next })
	for ; i < len(f.changes); i++ {
		fn(&f.changes[i])
	}
	return f.to, true
}

// Events implements inspectpb.InspectServer.
func (s *Server) Events(q *inspectpb.EventsRequest,
	st grpc.ServerStreamingServer[inspectpb.EventBatch]) error {
	if n := len(q.Ranges); n == 0 || n > maxRanges {
		return status.Errorf(codes.InvalidArgument, "cairn: events need 1 to %d ranges, not %d",
			maxRanges, n)
	}
	s.cfg.Access.StayLoggedIn(st.Context())
	e := &events{s: s, q: q, rewound: s.feed.rewound.Load()}
	if err := e.check(st.Context()); err != nil {
		return err
	}
	next, leave := s.feed.join(s.member.Hub())
	defer leave()
	e.next = next
	if q.Revision > 0 {
		e.next = q.Revision
	}
	ticker := time.NewTicker(eventsEvery)
	defer ticker.Stop()
	for told := (time.Time{}); ; {
		if err := e.check(st.Context()); err != nil {
			return err
		}
		before := *e
		b, err := e.batch(st.Context())
		if err != nil {
			return err
		}
		// The batch may have keys that are forbidden now.
		if e.users != s.cfg.Access.KeyRules(s.member.View()) {
			*e = before
			continue
		}
		if b.Count > 0 || b.Compacted || time.Since(told) > quietEvery {
			if err := st.Send(b); err != nil {
				return err
			}
			told = time.Now()
		}
		select {
		case <-st.Context().Done():
			return st.Context().Err()
		case <-ticker.C:
		}
	}
}

// events is one call of Events.
type events struct {
	s     *Server
	q     *inspectpb.EventsRequest
	next  int64 // first revision that the client has not got
	users *auth.View
	keys  []parts // what the caller may read of each range; a keyspace would keep its view
	// rewound is the last value of feed.rewound that this call has seen.
	rewound *int64
}

// check finds out again what the caller may read if users have changed.
func (e *events) check(ctx context.Context) error {
	v := e.s.cfg.Access.KeyRules(e.s.member.View())
	if v.Enabled && e.s.cfg.Access.SignedOut(ctx) {
		return wire.ErrInvalidAuthToken
	}
	if v == e.users {
		return nil
	}
	e.keys = nil
	for _, r := range e.q.Ranges {
		k, err := e.s.permitted(ctx, rangeOf(r.Key, r.RangeEnd))
		if err != nil {
			return err
		}
		e.keys = append(e.keys, k.parts)
	}
	e.users = v
	return nil
}

// batch merges all changes that the client has not got.
func (e *events) batch(ctx context.Context) (*inspectpb.EventBatch, error) {
	b := &inspectpb.EventBatch{}
	var last []change // the newest ones, with batchNames bytes of keys
	names := 0
	add := func(c *change) {
		if !slices.ContainsFunc(e.keys, func(p parts) bool { return p.has(c.key) }) {
			return
		}
		b.Count++
		last, names = append(last, *c), names+len(c.key)
		for len(last) > newest || len(last) > 1 && names > batchNames {
			names -= len(last[0].key)
			last[0], last = change{}, last[1:]
		}
	}
	for {
		if rev := e.s.feed.rewound.Load(); rev != e.rewound {
			e.rewound, e.next = rev, min(e.next, *rev+1)
			b.Compacted = true // the client must read its keys again
		}
		to, complete := e.s.feed.read(e.next, add)
		if complete {
			e.next = max(e.next, to+1)
			break
		}
		e.s.feed.reading.Lock()
		kv, added := e.s.member.View().KV, int64(0)
		next, err := kv.History(wire.Range{}, e.next, to, revisionsAtOnce, false,
			func(old wire.Change) bool {
				c := changeOf(&old, 0)
				c.time = e.s.timeOf(c.revision)
				add(&c)
				added = c.revision
				return true
			})
		e.s.feed.reading.Unlock()
		if compacted := e.s.member.View().KV.CompactRev(); e.next < compacted {
			b.Compacted = true
			e.next = max(added+1, compacted) // do not add the same changes again
			continue
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		e.next = next
	}
	b.Revision = e.next - 1
	ended := e.s.member.View().Endings
	for _, c := range last {
		if e.s.cfg.Past != nil && e.s.timeOf(c.revision) == 0 {
			c.time = 0 // the member has caught up with it
		}
		one := &inspectpb.Change{Time: c.time, Revision: c.revision, Key: []byte(c.key),
			Deleted: c.deleted, Created: c.created, Size: int64(c.size), Lease: c.lease}
		if c.deleted {
			one.Ending = endingOfCause[ended.At(c.revision).Cause]
		}
		b.Changes = append(b.Changes, one)
	}
	return b, nil
}
