package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// treeClient changes and reads the keyspace of the v2 API through any member. Each answer must
// include everything that any client knew before the request.
type treeClient struct {
	s     *system
	w     *world
	m     *member // the member that got the last request
	n     int
	ask   int // number of the last request; answers to earlier requests are ignored
	since time.Duration
	busy  bool
	seen  uint64 // the index in the last answer, used for conditional changes
}

var treeDirs = []string{"/d0", "/d1", "/d2"}

func (c *treeClient) run() {
	if c.s.settling {
		return
	}
	c.w.after(c.w.between(5*time.Millisecond, 4*c.s.plan.think), c.run)
	m := c.s.randomMember(c.m)
	if m == nil || c.busy && c.w.now-c.since < requestTimeout {
		return
	}
	c.m = m
	m.enter(m.life, func() error {
		switch p := c.w.rng.IntN(100); {
		case p < 25:
			c.read(m)
		case p < 35:
			c.readSerializable(m)
		default:
			c.change(m)
		}
		return m.pump()
	})
}

// begin starts a request. floor is the highest index that any client knows now. Call answered when
// the answer arrives: it reports whether the client still waits for that answer.
func (c *treeClient) begin() (floor uint64, answered func() bool) {
	c.ask++
	c.busy, c.since = true, c.w.now
	ask := c.ask
	return c.s.truth.tree.ackedIndex, func() bool {
		if c.ask != ask || !c.busy {
			return false
		}
		c.busy = false
		return true
	}
}

func (c *treeClient) path() string {
	if c.w.chance(10) {
		return pick(c.w, treeDirs)
	}
	return fmt.Sprintf("/d%d/n%d", c.w.rng.IntN(3), c.w.rng.IntN(4))
}

// draw returns a random change.
func (c *treeClient) draw(now int64) wire.V2Request {
	q := wire.V2Request{Method: wire.V2Put, Path: "/1" + c.path(), Val: fmt.Sprint(c.w.rng.IntN(5))}
	if c.w.chance(30) {
		q.Expiration = now + int64(c.w.span(8*time.Second))
		if c.w.chance(50) {
			// so that several keys expire at the same time
			q.Expiration -= q.Expiration % int64(time.Second)
		}
	}
	switch c.w.rng.IntN(12) {
	case 0:
		q.PrevValue = fmt.Sprint(c.w.rng.IntN(5))
	case 1:
		q.PrevIndex = c.seen
	case 2:
		q.PrevExist = new(c.w.chance(50))
	case 3:
		q.Dir, q.Val = true, ""
		q.PrevExist = pick(c.w, []*bool{nil, new(true), new(false)})
	case 4:
		q.PrevExist = new(true)
		q.Refresh = true
		q.Val = ""
	case 5:
		q = wire.V2Request{Method: wire.V2Post, Path: "/1/queue", Val: "job",
			Expiration: q.Expiration}
	case 6:
		q = wire.V2Request{Method: wire.V2Delete, Path: "/1" + c.path(), Dir: c.w.chance(30)}
	case 7:
		q = wire.V2Request{Method: wire.V2Delete, Path: "/1" + c.path(),
			PrevValue: fmt.Sprint(c.w.rng.IntN(5))}
	case 8:
		q = wire.V2Request{Method: wire.V2Delete,
			Path: "/1" + pick(c.w, append(treeDirs, "/queue")), Dir: true, Recursive: true}
	}
	return q
}

func (c *treeClient) change(m *member) {
	q := c.draw(m.wall())
	floor, answered := c.begin()
	m.submit(auth.Member, wire.KindV2, q.Append(nil), func(r machine.Result) {
		if !answered() || r.Err == errRefused {
			return
		}
		c.s.rep.TreeChanges++
		var refused *v2tree.Error
		index := uint64(0)
		switch {
		case r.Event != nil:
			index = r.Event.Index
			if index <= floor {
				fail("v2 order",
					"a change through %v got index %d, but index %d was known before", m,
					index, floor)
			}
		case errors.As(r.Err, &refused):
			index = refused.Index
			if index < floor {
				fail("v2 order",
					"a change through %v failed at index %d, but index %d was known before",
					m, index, floor)
			}
		default:
			fail("v2 order", "the answer to a change has neither an event nor a v2 error: %v",
				r.Err)
		}
		c.seen = index
		c.s.truth.tree.ackedIndex = max(c.s.truth.tree.ackedIndex, index)
	})
}

// read makes a linearizable read.
func (c *treeClient) read(m *member) {
	floor, answered := c.begin()
	m.read(func(v *machine.View) {
		if !answered() {
			return
		}
		c.s.rep.TreeReads++
		if v.Tree.Index < floor {
			fail("v2 order",
				"a read through %v returned index %d, but a client knew index %d before", m,
				v.Tree.Index,
				floor)
		}
		c.compare(m, v)
		c.s.truth.tree.ackedIndex = max(c.s.truth.tree.ackedIndex, v.Tree.Index)
	})
}

// readSerializable reads the member's own state, which may be old.
func (c *treeClient) readSerializable(m *member) {
	v := m.machine.View()
	if v.Tree.Index < m.shownTree {
		fail("v2 order", "%v returned index %d after it had returned index %d", m, v.Tree.Index,
			m.shownTree)
	}
	m.shownTree = v.Tree.Index
	c.compare(m, v)
}

// compare compares one key and one directory of a view with the model. It also checks how many old
// events the view remembers.
func (c *treeClient) compare(m *member, view *machine.View) {
	checkMirror(m, view)
	v := view.Tree
	model := c.s.truth.tree
	path := c.path()
	var got v2tree.Node
	if n, err := v.Get(path); err == nil {
		got = *n
	}
	if want := model.at(path, v.Index); got != want {
		fail("v2 state", "%v returned %+v at index %d, want %+v", m, got, v.Index, want)
	}
	dir := pick(c.w, treeDirs)
	var listed []v2tree.Node
	v.Each(dir, true, func(n *v2tree.Node, _ int) bool {
		listed = append(listed, *n)
		return true
	})
	slices.SortFunc(listed, func(a, b v2tree.Node) int { return strings.Compare(a.Path, b.Path) })
	if want := model.list(dir, v.Index); !slices.Equal(listed, want) {
		fail("v2 state", "%v listed %+v in %s at index %d, want %+v", m, listed, dir, v.Index,
			want)
	}
	if v.Index <= v2tree.Window {
		return
	}
	oldest := v.Index - v2tree.Window + 1
	if _, err := v.Search("/", true, oldest); err != nil {
		fail("v2 window", "%v has lost the event %d at index %d: %v", m, oldest, v.Index, err)
	}
	var cleared *v2tree.Error
	if _, err := v.Search("/", true, oldest-1); !errors.As(err, &cleared) ||
		cleared.Code != v2tree.CodeCleared {
		fail("v2 window", "%v still has the event %d at index %d", m, oldest-1, v.Index)
	}
}

// moveMirror changes the prefix of the mirror, or turns the mirror off.
func (s *system) moveMirror(m *member) {
	q := wire.V2Request{Method: wire.V2Put, Path: machine.MirrorRecord,
		Val: pick(s.w, []string{"", "v2", "/m"})}
	m.submit(auth.Member, wire.KindV2, q.Append(nil), nil)
}

// checkMirror compares the mirrored keys in the keyspace with the keys of the v2 API.
func checkMirror(m *member, v *machine.View) {
	want := map[string]string{}
	if v.Mirror != "" {
		v.Tree.All(func(n *v2tree.Node) bool {
			if !n.Dir {
				want[v.Mirror+n.Path] = n.Value
			}
			return true
		})
	}
	for _, r := range []wire.Range{{Lo: "v2/", Hi: "v20"}, {Lo: "/m/", Hi: "/m0"}} {
		v.KV.Each(r, func(e mvcc.Entry) bool {
			kv, err := v.KV.Load(e)
			must(err)
			value, ok := want[kv.Key()]
			if f := kv.Fields(); !ok || value != f.Value {
				fail("v2 mirror", "%v: in the mirror at %q, %q is %q, want %q", m, v.Mirror,
					kv.Key(), f.Value, value)
			}
			delete(want, kv.Key())
			return true
		})
	}
	if len(want) > 0 {
		fail("v2 mirror", "%v: keys are missing in the mirror at %q: %v", m, v.Mirror,
			sortedKeys(want))
	}
}

// firstWall is the time of day at which a run begins.
const firstWall = v2tree.Permanent + int64(time.Hour)

// wall returns the member's wall clock in nanoseconds of unix time.
func (m *member) wall() int64 {
	return firstWall + int64(m.wallOffset) + int64(float64(m.w.now)*m.clock.rate)
}

// Tree returns the keyspace of the v2 API. watch.Paths reads old events from it.
func (m *member) Tree() *v2tree.View { return m.machine.View().Tree }

// waiter is a client that waits for changes of a path in the v2 API. After a crash, or when it
// changes to another member, it resumes at the index after the last one that it has seen. It checks
// that it gets every event exactly once and in order.
type waiter struct {
	s         *system
	w         *world
	n         int
	visit     // the member at which it waits
	wait      *watch.Waiter
	path      string
	recursive bool
	next      uint64 // the next index to resume from
}

func newWaiter(s *system, n int) *waiter {
	x := &waiter{s: s, w: s.w, n: n, next: 1, path: "/", recursive: true}
	switch {
	case n == 0:
	case s.w.chance(50):
		x.path = pick(s.w, treeDirs)
	default:
		x.path, x.recursive = fmt.Sprintf("/d%d/n%d", s.w.rng.IntN(3), s.w.rng.IntN(4)),
			s.w.chance(50)
	}
	return x
}

func (x *waiter) run() {
	if x.s.settling {
		return
	}
	pause := x.w.between(time.Millisecond, 200*time.Millisecond)
	if x.w.chance(2) {
		pause = x.w.span(20 * time.Second)
	}
	x.w.after(pause, x.run)
	if x.life == 0 || x.life != x.m.life || x.w.chance(1) {
		x.leave()
		if x.m = x.s.randomMember(nil); x.m != nil {
			x.ask(x.m.life, func() error { x.connect(); return nil })
		}
		return
	}
	x.ask(x.life, func() error { x.take(); return nil })
}

func (x *waiter) leave() {
	if x.life != 0 && x.m.up && x.m.life == x.life {
		x.wait.Close()
	}
	x.life = 0
}

// connect starts to wait at the member, from the next index on.
func (x *waiter) connect() {
	wait, index, err := x.m.paths.Watch(x.path, x.recursive, x.next)
	var cleared *v2tree.Error
	switch {
	case err == nil:
		x.wait, x.life = wait, x.m.life
	case !errors.As(err, &cleared) || cleared.Code != v2tree.CodeCleared:
		fail("v2 wait", "%v cannot wait: %v", x, err)
	case x.next+v2tree.Window > index:
		fail("v2 wait", "%v was refused at index %d, although event %d is not cleared", x, index,
			x.next)
	default:
		x.s.rep.Gaps++
		x.next = index + 1 // the client has to read the path again
	}
}

// take handles the events that have arrived.
func (x *waiter) take() {
	events, err := x.wait.Take()
	if err != nil {
		x.life = 0
		return
	}
	for _, e := range events {
		x.event(e)
	}
}

// event checks that an event is the next expected one.
func (x *waiter) event(e *v2tree.Event) {
	x.s.rep.TreeEvents++
	model := x.s.truth.tree
	for ; x.next < e.Index && x.next <= model.index(); x.next++ {
		if yes, _ := model.notifies(&model.events[x.next-1], x.path, x.recursive); yes {
			fail("v2 wait", "%v got %s, but not the earlier event %s", x, eventText(e),
				eventText(&model.events[x.next-1]))
		}
	}
	if e.Index != x.next || x.next > model.index() {
		fail("v2 wait", "%v got %s, want index %d; there are %d events", x, eventText(e),
			x.next, model.index())
	}
	want := &model.events[x.next-1]
	if yes, maybe := model.notifies(want, x.path, x.recursive); !yes && !maybe ||
		eventText(e) != eventText(want) {
		fail("v2 wait", "%v got %s, want %s", x, eventText(e), eventText(want))
	}
	x.next++
}

func (x *waiter) String() string {
	return fmt.Sprintf("waiter %d (%s, recursive %v), at %v", x.n, x.path, x.recursive, x.m)
}

// finish reads the remaining events at the end of a run, and checks that none is missing.
func (x *waiter) finish() {
	model := x.s.truth.tree
	for range 10000 {
		if x.life == 0 || x.life != x.m.life || !slices.Contains(x.s.present(), x.m) {
			x.leave()
			x.m = x.s.leader()
			x.connect()
		}
		if x.life != 0 {
			x.take()
		}
		missing := false
		for i := x.next; i <= model.index() && !missing; i++ {
			missing, _ = model.notifies(&model.events[i-1], x.path, x.recursive)
		}
		if !missing {
			return
		}
	}
	fail("v2 wait", "%v never got all events from index %d on", x, x.next)
}

// checkTreeEnds checks at the end of a run that expired keys of the v2 API are deleted.
func (s *system) checkTreeEnds() {
	if !s.until(2*revokeSlack, func() bool {
		l := s.leader()
		return l != nil && !l.Tree().Due(l.wall()-int64(revokeSlack))
	}) {
		fail("v2 expiry", "a node of the v2 API still exists more than %v after it expired",
			revokeSlack)
	}
}
