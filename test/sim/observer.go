package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// observer is a client that watches keys. After a crash, or when it changes to another member, it
// resumes at the revision after the last one that it has seen, as etcd's clients do. It checks that
// it gets every change exactly once and in order.
type observer struct {
	s      *system
	w      *world
	n      int
	visit  // the member that has the stream
	stream *watch.Stream
	watch  watch.Create
	next   int64 // the next revision to resume from
	// index in truth.changes of the next expected change; changes of other keys are skipped
	pos      int
	progress int64 // the revision of the last progress notification
}

// visit says at which member a client is. The client may go to another one at any time.
type visit struct {
	m    *member
	life int // the life of the member in which the client connected; 0 if it has not
}

// ask runs f on the member, if the client is still there by then: a paused member runs it later.
func (v *visit) ask(life int, f func() error) {
	m := v.m
	m.enter(life, func() error {
		if v.m != m {
			return nil
		}
		return f()
	})
}

// newObserver makes an observer of all keys, of one key or of a range.
func newObserver(s *system, n int) *observer {
	x := &observer{s: s, w: s.w, n: n, next: 1}
	x.watch = watch.Create{Range: wire.Range{Lo: "\x00"}, PrevKV: s.w.chance(30)}
	switch {
	case n == 0:
	case s.w.chance(40):
		x.watch.Range = wire.One(keyName(s.w.rng.IntN(keyCount)))
	case s.w.chance(40):
		x.watch.Range = wire.ParseRange([]byte("lease/"), []byte("lease0"))
	}
	return x
}

// run reads events, and sometimes changes to another member. It repeats itself until the run
// settles.
func (x *observer) run() {
	if x.s.settling {
		return
	}
	x.w.after(x.w.between(time.Millisecond, 60*time.Millisecond), x.run)
	if x.m == nil || x.life != x.m.life || x.w.chance(0.5) || x.m.isSpoilt() {
		x.leave()
		if x.m = x.s.randomMember(nil); x.m == nil || x.m.isSpoilt() {
			return
		}
		x.ask(x.m.life, func() error { x.connect(); return nil })
		return
	}
	x.ask(x.life, func() error {
		if x.w.chance(5) {
			x.stream.Progress()
		}
		return x.rounds(1 + x.w.rng.IntN(3))
	})
}

func (x *observer) rounds(n int) error {
	for range n {
		more, err := x.stream.Round()
		if err != nil || !more || x.life == 0 {
			return err
		}
	}
	return nil
}

// leave cancels the watch if its member still runs.
func (x *observer) leave() {
	if x.life != 0 && x.m.up && x.m.life == x.life {
		x.stream.Cancel(0)
	}
	x.life = 0
}

// connect opens a stream at the member and resumes the watch.
func (x *observer) connect() {
	x.life = x.m.life
	life := x.life
	x.stream = x.m.hub.NewStream(watch.Config{Term: func() uint64 {
		return 0
	}, ProgressInterval: time.Hour, FragmentBytes: 1 << 20, Sabotage: x.s.sabotage.Watch,
		Send: func(f *wire.Frame) error {
			if x.life != life {
				return nil // this stream was given up
			}
			var b []byte
			for _, p := range f.Bufs {
				b = append(b, p...)
			}
			r := &pb.WatchResponse{}
			if err := proto.Unmarshal(b, r); err != nil {
				return err
			}
			x.take(r)
			return nil
		}})
	c := x.watch
	c.StartRevision = x.next
	x.stream.Create(c)
}

// take handles a response of the watch.
func (x *observer) take(r *pb.WatchResponse) {
	if r.CompactRevision > 0 {
		if compacted := x.s.truth.machine.View().KV.CompactRev(); r.CompactRevision <= x.next ||
			r.CompactRevision > compacted {
			fail("watch",
				"%v got compact revision %d at %v, "+
					"but expects revision %d; the compacted revision is %d",
				x,
				r.CompactRevision, x.w.now, x.next, compacted)
		}
		x.s.rep.Gaps++
		x.next = r.CompactRevision
		x.life = 0 // run connects again
		return
	}
	for _, e := range r.Events {
		x.event(e)
	}
	if len(r.Events) == 0 && !r.Created && !r.Canceled {
		// A progress notification promises that all earlier changes were sent.
		if x.progress = r.Header.Revision; x.progress+1 > x.next {
			if c := x.missing(); c != nil && c.Rev.Main <= x.progress {
				fail("watch",
					"%v got progress revision %d, but not the change of %q at %v", x,
					x.progress, c.KV.Key(), c.Rev)
			}
			x.next = x.progress + 1
		}
	}
}

// missing returns the next change that the observer has to get, or nil if there is none yet.
func (x *observer) missing() *wire.Change {
	all := x.s.truth.changes
	for x.pos < len(all) && (all[x.pos].Rev.Main < x.next ||
		!x.watch.Range.Contains(all[x.pos].KV.Key())) {
		x.pos++
	}
	if x.pos == len(all) {
		return nil
	}
	return &all[x.pos]
}

// event checks that an event is the next expected change. All events of one revision arrive in one
// response.
func (x *observer) event(e *mvccpb.Event) {
	x.s.rep.Events++
	c := x.missing()
	if c == nil {
		fail("watch", "%v got %v, but there is no such change", x, e)
	}
	f := c.KV.Fields()
	same := string(e.Kv.Key) == c.KV.Key() && e.Kv.ModRevision == c.Rev.Main &&
		(e.Type == mvccpb.Event_DELETE) == c.Deleted() && string(e.Kv.Value) == f.Value
	if !same {
		fail("watch", "%v got %v, want the change of %q at %v", x, e, c.KV.Key(),
			c.Rev)
	}
	if e.PrevKv != nil && string(e.PrevKv.Value) != c.Prev.Fields().Value {
		fail("watch", "%v: the previous value is %v for %v, but the event has %v", x,
			c.Prev.Fields(), e.Kv, e.PrevKv)
	}
	x.pos++
	if d := x.missing(); d == nil || d.Rev.Main != c.Rev.Main {
		x.next = c.Rev.Main + 1
	}
}

func (x *observer) String() string {
	return fmt.Sprintf("watcher %d (%s), at %v", x.n, strings.TrimPrefix(x.watch.Range.Lo, "\x00"),
		x.m)
}

// finish reads the remaining events at the end of a run, and checks that none is missing.
func (x *observer) finish() {
	for range 10000 {
		if x.missing() == nil {
			return
		}
		if x.life == 0 || x.life != x.m.life || !slices.Contains(x.s.present(), x.m) {
			x.leave()
			x.m = x.s.leader()
			x.connect()
		}
		must(x.rounds(1))
	}
	c := x.missing()
	fail("watch", "%v never got the change of %q at %v", x, c.KV.Key(), c.Rev)
}
