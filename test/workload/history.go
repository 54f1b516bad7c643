// Package workload is the checked load of all tests: clients that read and write, the history of
// their calls, and the checks of that history.
//
// Most tests call Start, add clients, make their faults, and call Finish. A test with calls of its
// own makes them with History.Do, and calls History.Check.
//
// The package knows nothing of processes, and no result depends on the clock. So it also works
// inside testing/synctest, where many calls begin and end at the same moment.
package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Kind says what an operation does.
type Kind string

// The kinds of operations.
const (
	Get    Kind = "get"
	Put    Kind = "put"
	Delete Kind = "delete"
	Swap   Kind = "swap" // writes if the key has the expected value, and reads otherwise
)

// Op is one call of a client, with its result. The value "" stands for a missing key. A history
// must not write a value twice, because the value identifies the operation that wrote it.
type Op struct {
	Kind   Kind
	Key    string
	Value  string // what a Put or a Swap writes
	Expect string // the old value that a Swap expects
	Via    string // a name for the client, or for the member that it uses

	// The client sets the result. A store without revisions leaves Mod and Rev at 0.
	Swapped bool
	Seen    string // the value that a Get, a Delete or a failed Swap found
	Mod     int64  // the revision that wrote Seen
	Rev     int64  // the revision in the header of the response

	Err  error         // if it is set, a write may take effect at any later time, or never
	Call time.Duration // since the history began
	Ret  time.Duration

	// begin and end count the calls and returns of the history. The checks use them, because
	// virtual time gives no order to the things that happen at one moment.
	begin int64
	end   int64
}

// errOpen is the result of an operation that has not returned.
var errOpen = errors.New("not over yet")

func (o Op) String() string {
	return fmt.Sprintf("%s %s %q expecting %q via %q (%v to %v): swapped %v, seen %q of %d, "+
		"revision %d, error %v", o.Kind, o.Key, o.Value, o.Expect, o.Via, o.Call, o.Ret, o.Swapped,
		o.Seen, o.Mod, o.Rev, o.Err)
}

// Changed reports whether the operation is an acknowledged change, which has made a revision.
func (o Op) Changed() bool {
	return o.Err == nil && (o.Kind == Put || o.Swapped || o.Kind == Delete && o.Seen != "")
}

// unknown reports whether the operation is a write without a response that may have reached a
// member.
func (o Op) unknown() bool {
	if o.Err == nil || o.Kind == Get {
		return false
	}
	// cairn's client repeats a write, so its last error says nothing about earlier attempts. It
	// wraps that error; etcd's client returns the error of gRPC as it is.
	s, plain := o.Err.(interface{ GRPCStatus() *status.Status })
	return !plain || s.GRPCStatus().Code() != codes.Unavailable ||
		!strings.Contains(s.GRPCStatus().Message(), "Error while dialing")
}

// History records the operations of several clients. All methods are safe for concurrent use. Its
// keys must be missing at first, and only its own operations may change them.
type History struct {
	began time.Time

	mu    sync.Mutex
	ticks int64
	ops   []Op
}

// NewHistory returns an empty history.
func NewHistory() *History { return &History{began: time.Now()} }

// Now returns the time since the history began.
func (h *History) Now() time.Duration { return time.Since(h.began) }

// Do makes a call, records it, and returns it with its result.
func (h *History) Do(ctx context.Context, c Client, op Op) Op {
	h.mu.Lock()
	h.ticks++
	op.begin, op.Call, op.Err = h.ticks, h.Now(), errOpen
	i := len(h.ops)
	h.ops = append(h.ops, op) // others may see the write before it returns
	h.mu.Unlock()

	op.Err = c.Do(ctx, &op)

	h.mu.Lock()
	defer h.mu.Unlock()
	h.ticks++
	op.end, op.Ret = h.ticks, h.Now()
	h.ops[i] = op
	return op
}

func (h *History) tick() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ticks++
	return h.ticks
}

// Ops returns all operations in the order of their calls. Those that still run have an error.
func (h *History) Ops() []Op {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.ops)
}

// Failed returns the operations that have ended with an error.
func (h *History) Failed() []Op {
	return slices.DeleteFunc(h.Ops(), func(o Op) bool { return o.Err == nil || o.end == 0 })
}

// Writes returns the acknowledged writes that began at from or later, in the order of their ends.
// via selects some clients; without it, all count.
func (h *History) Writes(from time.Duration, via ...string) (out []Op) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := len(h.ops) - 1; i >= 0 && h.ops[i].Call >= from; i-- {
		o := h.ops[i]
		if o.Err == nil && o.Kind != Get && (len(via) == 0 || slices.Contains(via, o.Via)) {
			out = append(out, o)
		}
	}
	slices.SortFunc(out, byEnd)
	return out
}

// Gap returns the longest time since from in which no write was acknowledged. via is as in Writes.
func (h *History) Gap(from time.Duration, via ...string) (longest time.Duration) {
	now := h.Now()
	for _, o := range h.Writes(0, via...) {
		if o.Ret > from {
			longest, from = max(longest, o.Ret-from), o.Ret
		}
	}
	return max(longest, now-from)
}
