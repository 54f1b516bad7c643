// Package turns decides which call goes next when a resource is busy. Clients take turns by the
// cost of their calls, and so do the connections of one client. See
// docs/decisions/load.md#clients-take-turns.
//
// The package has no clock, lock or goroutine: the same calls give the same order.
//
// The queue must not know a method: package fair says who calls, and what a call costs.
package turns

import (
	"cmp"
	"container/heap"
	"slices"
	"time"
)

// A cost is a number of bytes. Work on keys counts as the bytes that take about as long.
const (
	// Change is the cost of a key that is written or deleted.
	Change = 256
	// Visit is the cost of a key that is only looked at.
	Visit = 16
	// MaxCost limits what a flow pays for one call, so that its next call need not wait for long.
	MaxCost = 4 << 20
)

// Who is the sender of a call.
type Who struct {
	Client     string // the user, or else the address without its port
	Connection string
	// Urgent calls free keys or space. They form a flow beside the other calls of their client, so
	// they pass its backlog, and a flood of them still takes turns with everybody else.
	Urgent bool
}

// Call is one piece of work. Its owner sets the exported fields before Add.
type Call struct {
	Who
	Cost  int64
	Size  int64         // what it takes of Queue.Limit until Done
	Since time.Duration // when it came
	Owner any           // this package never looks at it

	flow   *flow  // of its connection; nil if the queue does not have the call
	lane   *int64 // Queue.inTurn or Queue.passing; nil while the call waits
	before *Call  // among the waiting calls of flow
	behind *Call
}

// Verdict is the result of Add.
type Verdict int

// The verdicts.
const (
	Start Verdict = iota // the call is under way
	Wait                 // Next will return it
	Full                 // the queue does not have it
)

// Queue has the calls that wait for a resource, and counts those that are under way.
//
// Calls start in turn while those under way cost less than the window. A call also starts at once
// if its connection stays within an equal share of a second window. So at most two windows and one
// call are under way.
type Queue struct {
	Window int64
	// NoWindow starts each call at once.
	NoWindow bool
	// Seat, unless it is 0, is the most that one call takes of the window: a long read keeps one
	// processor busy, however long it is.
	Seat int64
	// Limit is the sum of sizes from which on the longest queues are refused. Shorter ones may
	// exceed it by a quarter.
	Limit int64

	root    flow
	inTurn  int64 // cost of the calls under way that have started in turn
	passing int64 // cost of those that have started within their share
	tickets uint64
	stats   Stats
}

// flow is the whole queue, a client, or a connection. It exists while it has calls.
type flow struct {
	name     name
	parent   *flow
	children map[name]*flow

	calls   int
	size    int64
	held    int64 // what its calls under way take of the windows
	waiting int
	first   *Call // of a connection
	last    *Call

	// This is start-time fair queueing. The waiting child with the lowest tag goes next, and its
	// tag grows by the cost of the call. A child that begins to wait gets at least clock.
	ready  byTag
	clock  int64
	tag    int64
	ticket uint64 // orders equal tags
	at     int    // index in parent.ready
}

type name struct {
	text   string
	urgent bool
}

func (f *flow) child(n name) *flow {
	c := f.children[n]
	if c == nil {
		if f.children == nil {
			f.children = map[name]*flow{}
		}
		c = &flow{name: n, parent: f}
		f.children[n] = c
	}
	return c
}

// share returns the part of an amount that a flow gets if all flows get the same.
func (f *flow) share(amount int64) int64 {
	for ; f.parent != nil; f = f.parent {
		amount /= int64(len(f.parent.children))
	}
	return amount
}

// Add takes a call. Unless the verdict is Full, Done must follow.
func (q *Queue) Add(c *Call) Verdict {
	c.Cost = min(max(c.Cost, 1), MaxCost)
	f := q.root.child(name{c.Client, c.Urgent}).child(name{text: c.Connection})
	full := q.root.size+c.Size > q.limitFor(f, c.Size)
	c.flow = f
	for x := f; x != nil; x = x.parent {
		x.calls++
		x.size += c.Size
	}
	switch {
	case full:
		q.stats.Refused++
		q.remove(c)
		return Full
	case q.NoWindow || q.root.waiting == 0 && q.inTurn < q.Window:
		q.start(c, &q.inTurn)
	case f.waiting == 0 && f.held+c.Cost <= f.share(q.Window) && q.passing < q.Window:
		q.start(c, &q.passing)
	default:
		q.stats.Waited++
		q.enqueue(c)
		return Wait
	}
	return Start
}

// limitFor returns the limit for a new call of a connection. Each level that stays within its share
// opens a reserve. So a noisy client cannot use up the reserve of others with more connections.
func (q *Queue) limitFor(f *flow, size int64) int64 {
	limit := q.Limit
	for ; f.parent != nil && f.size+size <= f.share(q.Limit); f = f.parent {
		limit += q.Limit / 8
	}
	return limit
}

// Next starts the call whose turn it is. It returns nil if none waits, or if the window is full.
func (q *Queue) Next() *Call {
	if q.root.waiting == 0 || q.inTurn >= q.Window {
		return nil
	}
	c := q.root.ready[0].ready[0].first
	for f := c.flow; f.parent != nil; f = f.parent {
		p := f.parent
		p.clock = max(p.clock, f.tag)
		if f.waiting == 1 {
			// The flow may end, and come back without its tag. If the clock stood still, a series
			// of such flows would keep all others waiting.
			p.clock += c.Cost / int64(len(p.ready))
		}
		f.tag += c.Cost
		heap.Fix(&p.ready, f.at)
	}
	q.dequeue(c)
	q.start(c, &q.inTurn)
	return c
}

// Done ends a call, whether it waits or is under way. It ignores a call that the queue lacks.
func (q *Queue) Done(c *Call) {
	switch {
	case c.flow == nil:
		return
	case c.lane == nil:
		q.dequeue(c)
	default:
		*c.lane -= q.seatOf(c)
		c.flow.held -= q.seatOf(c)
	}
	q.remove(c)
}

func (q *Queue) seatOf(c *Call) int64 { return min(c.Cost, cmp.Or(q.Seat, MaxCost)) }

func (q *Queue) start(c *Call, lane *int64) {
	c.lane = lane
	*lane += q.seatOf(c)
	c.flow.held += q.seatOf(c)
}

func (q *Queue) remove(c *Call) {
	for f := c.flow; f != nil; f = f.parent {
		f.size -= c.Size
		if f.calls--; f.calls == 0 && f.parent != nil {
			delete(f.parent.children, f.name)
		}
	}
	c.flow, c.lane = nil, nil
}

func (q *Queue) enqueue(c *Call) {
	f := c.flow
	if c.before = f.last; f.last == nil {
		f.first = c
	} else {
		f.last.behind = c
	}
	f.last = c
	for ; f != nil; f = f.parent {
		if f.waiting++; f.waiting == 1 && f.parent != nil {
			q.tickets++
			f.tag, f.ticket = max(f.tag, f.parent.clock), q.tickets
			heap.Push(&f.parent.ready, f)
		}
	}
}

func (q *Queue) dequeue(c *Call) {
	f := c.flow
	if c.before == nil {
		f.first = c.behind
	} else {
		c.before.behind = c.behind
	}
	if c.behind == nil {
		f.last = c.before
	} else {
		c.behind.before = c.before
	}
	c.before, c.behind = nil, nil
	for ; f != nil; f = f.parent {
		if f.waiting--; f.waiting == 0 && f.parent != nil {
			heap.Remove(&f.parent.ready, f.at)
		}
	}
}

// Stats is the state of a queue, for people.
type Stats struct {
	Waiting int    // calls
	Waited  uint64 // calls that had to wait, so far
	Refused uint64
	Longest []Waiter // the clients with the most waiting calls, in this order
}

// Waiter is a client whose calls wait.
type Waiter struct {
	Client string
	// Connection is the one with the most waiting calls.
	Connection string
	Calls      int
	Longest    time.Duration // wait of the oldest call
}

// maxWaiters bounds Stats.Longest.
const maxWaiters = 5

// Stats returns the present state. now is on the clock of Call.Since.
func (q *Queue) Stats(now time.Duration) Stats {
	s, most := q.stats, map[string]int{}
	s.Waiting = q.root.waiting
	index := map[string]int{} // the urgent calls of a client have a flow of their own
	for _, client := range q.root.ready {
		name := client.name.text
		if _, known := index[name]; !known {
			index[name], s.Longest = len(s.Longest), append(s.Longest, Waiter{Client: name})
		}
		w := &s.Longest[index[name]]
		w.Calls += client.waiting
		for _, f := range client.ready {
			w.Longest = max(w.Longest, now-f.first.Since)
			if f.waiting > most[name] {
				most[name], w.Connection = f.waiting, f.name.text
			}
		}
	}
	slices.SortFunc(s.Longest, func(a, b Waiter) int {
		return cmp.Or(b.Calls-a.Calls, cmp.Compare(a.Client, b.Client))
	})
	s.Longest = s.Longest[:min(len(s.Longest), maxWaiters)]
	return s
}

// byTag is a heap of flows.
type byTag []*flow

func (h byTag) Len() int { return len(h) }

func (h byTag) Less(i, j int) bool {
	return h[i].tag < h[j].tag || h[i].tag == h[j].tag && h[i].ticket < h[j].ticket
}

func (h byTag) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].at, h[j].at = i, j
}

func (h *byTag) Push(x any) {
	f := x.(*flow)
	f.at, *h = len(*h), append(*h, f)
}

func (h *byTag) Pop() any {
	last := len(*h) - 1
	f := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return f
}
