// Package sim runs a whole cluster in virtual time, in one goroutine. A seed decides everything
// that happens: disks lose data that was not synced, the network loses, repeats and delays
// messages, and clients record histories that are checked afterwards.
//
// The simulator takes the place of packages host and peer only. It drives the replica.Replica that
// ships, with the real machine, log and watch streams.
//
// It must never read a clock or use another source of randomness than the seed: the same seed gives
// the same run, byte for byte.
//
// The files:
//   - world, clock: virtual time and the clocks of the members
//   - system, run: one run from start to end
//   - process: how clients and faults reach a member; live runs put a whole host behind it
//   - admission: what a member refuses before the log, with its load and its checks
//   - member, drive, disk, apply, install, proposal: the work that a host does for its replica
//   - fleet, fleetfaults, fleetcheck: runs in which autopilot founds and changes the cluster
//   - network, faults: the network and everything that fails
//   - client, observer, lease, membership, treeclient, limits, users, traffic: the load
//   - truth, check, state, leasecheck, treemodel, history: the checks
//   - plan: what a seed decides before a run begins
//   - sabotage: defects that tests add on purpose, to show that the checks find them
//
// It must not decide for a member, or break a rule of one: a sabotage stands beside its rule,
// behind sabotage.On.
package sim

import (
	"container/heap"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"time"
)

// world holds virtual time and the queue of future events.
type world struct {
	rng   *rand.Rand
	now   time.Duration
	queue eventQueue
	seq   int
	trace uint64
	log   []string  // the last lines of the trace, for the report of a failure
	out   io.Writer // gets every line of the trace; nil if the trace is not printed
}

const traceLines = 300

func newWorld(seed uint64) *world {
	return &world{rng: rand.New(rand.NewPCG(seed, 0x73696d)), trace: 14695981039346656037}
}

// after schedules f to run when d has passed.
func (w *world) after(d time.Duration, f func()) {
	w.seq++
	heap.Push(&w.queue, event{w.now + max(d, 0), w.seq, f})
}

// step runs the next event. It returns false if there is none.
func (w *world) step() bool {
	if len(w.queue) == 0 {
		return false
	}
	e := heap.Pop(&w.queue).(event)
	w.now = e.at
	w.trace = (w.trace ^ uint64(e.at) ^ uint64(e.seq)<<40) * 1099511628211
	e.run()
	return true
}

// between returns a random duration from lo up to hi.
func (w *world) between(lo, hi time.Duration) time.Duration { return lo + w.span(hi-lo) }

// span returns a random duration below d.
func (w *world) span(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(w.rng.Int64N(int64(d)))
}

// chance returns true with the given probability, in percent.
func (w *world) chance(percent float64) bool { return w.rng.Float64()*100 < percent }

// pick returns a random element of a slice.
func pick[T any](w *world, from []T) T { return from[w.rng.IntN(len(from))] }

// note adds a line to the trace. The hash of the trace identifies the whole run.
func (w *world) note(format string, args ...any) {
	line := fmt.Sprintf("%12v ", w.now) + fmt.Sprintf(format, args...)
	h := fnv.New64a()
	_, _ = h.Write([]byte(line))
	w.trace = (w.trace ^ h.Sum64()) * 1099511628211
	if len(w.log) == traceLines {
		w.log = append(w.log[:0], w.log[1:]...)
	}
	w.log = append(w.log, line)
	if w.out != nil {
		_, _ = fmt.Fprintln(w.out, line)
	}
}

// traceOnly prints a line if the trace is printed. The line is not part of the trace's hash.
func (w *world) traceOnly(format string, args ...any) {
	if w.out != nil {
		_, _ = fmt.Fprintf(w.out, "%12v "+format+"\n", append([]any{w.now}, args...)...)
	}
}

type event struct {
	at  time.Duration
	seq int // events at the same time run in the order in which they were scheduled
	run func()
}

type eventQueue []event

func (q eventQueue) Len() int { return len(q) }
func (q eventQueue) Less(i, j int) bool {
	if q[i].at != q[j].at {
		return q[i].at < q[j].at
	}
	return q[i].seq < q[j].seq
}
func (q eventQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *eventQueue) Push(x any)   { *q = append(*q, x.(event)) }
func (q *eventQueue) Pop() any {
	old := *q
	e := old[len(old)-1]
	old[len(old)-1] = event{}
	*q = old[:len(old)-1]
	return e
}
