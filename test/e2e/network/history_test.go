//go:build e2e && linux

package network

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// operation is one call of a client with its result. Each value is written only once, so that a
// value identifies the operation that wrote it.
type operation struct {
	kind      kind
	key       string
	value     string // written value; for cas, the new one
	expect    string // cas: the expected old value
	call, ret time.Duration
	via       string // the member that was asked, "" for any

	err    error
	unsent bool   // it failed before it was sent
	ok     bool   // cas: the value was written
	seen   string // value that was read; not set by a put or a successful cas
	mod    int64  // mod revision of the value that was read or written
	rev    int64  // revision in the response's header
}

type kind string

const (
	get    kind = "get"
	put    kind = "put"
	remove kind = "remove"
	cas    kind = "cas" // writes if the key has the expected value, reads otherwise
)

func (o *operation) writes() bool { return o.kind == put || o.kind == cas || o.kind == remove }

// changed reports whether an operation with a response has made a revision.
func (o *operation) changed() bool {
	return o.kind == put || o.kind == cas && o.ok || o.kind == remove && o.seen != ""
}

func (o *operation) String() string {
	return fmt.Sprintf("%s %s %q expecting %q at %q (%v to %v): ok %v, seen %q of %d, revision %d, error %v",
		o.kind, o.key, o.value, o.expect, o.via, o.call, o.ret, o.ok, o.seen, o.mod, o.rev, o.err)
}

// registerModel describes the valid responses for one key, one operation at a time. The state of a
// key is its value.
var registerModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, in, _ any) (bool, any) {
		was, op := state.(string), in.(*operation)
		unknown := op.err != nil
		switch op.kind {
		case get:
			return op.seen == was, was
		case put:
			return true, op.value
		case remove:
			return unknown || op.seen == was, ""
		default:
			if unknown {
				op = &operation{expect: op.expect, value: op.value, ok: was == op.expect, seen: was}
			}
			if op.ok {
				return was == op.expect, op.value
			}
			return was != op.expect && op.seen == was, was
		}
	},
	DescribeOperation: func(in, _ any) string { return in.(*operation).String() },
}

// checkHistory checks that the responses are linearizable for each key, and that the revisions
// agree with that.
func checkHistory(ops []*operation, limit time.Duration) error {
	if err := checkRevisions(ops); err != nil {
		return err
	}
	keys := map[string][]porcupine.Operation{}
	var order []string
	for i, o := range prepare(ops) {
		if keys[o.key] == nil {
			order = append(order, o.key)
		}
		keys[o.key] = append(keys[o.key], porcupine.Operation{ClientId: i, Input: o,
			Call: int64(o.call), Return: int64(o.ret)})
	}
	slices.Sort(order)
	for _, key := range order {
		switch porcupine.CheckOperationsTimeout(registerModel, keys[key], limit) {
		case porcupine.Illegal:
			return fmt.Errorf("what clients saw of key %s is not linearizable: %s", key, excerpt(keys[key]))
		case porcupine.Unknown:
			return fmt.Errorf("porcupine found no answer for the %d operations on key %s in %v", len(keys[key]), key, limit)
		}
	}
	return nil
}

// prepare removes operations that cannot show an error: failed reads, operations that were not
// sent, and writes with an unknown result whose values were never read. Every operation that reads
// a key shows its value, so nothing can depend on such a write. If the value was read, the write
// was executed before that. Other operations with an unknown result may be executed at any later
// time.
func prepare(ops []*operation) (out []*operation) {
	seenBy := map[string]time.Duration{}
	saw := func(value string, at time.Duration) {
		if was, ok := seenBy[value]; !ok || at < was {
			seenBy[value] = at
		}
	}
	for _, o := range ops {
		if o.err == nil {
			saw(o.seen, o.ret)
			if o.kind == cas && o.ok {
				saw(o.expect, o.ret)
			}
		}
	}
	for _, o := range ops {
		if o.err != nil {
			if o.kind == get || o.unsent {
				continue
			}
			o = &operation{kind: o.kind, key: o.key, value: o.value, expect: o.expect, call: o.call,
				via: o.via, err: o.err, ret: math.MaxInt64}
			if o.kind != remove {
				at, seen := seenBy[o.value]
				if !seen {
					continue
				}
				o.ret = at
			}
		}
		out = append(out, o)
	}
	return out
}

// checkRevisions checks that the revision never decreases, that each change has its own revision,
// and that a value always has the revision that wrote it.
func checkRevisions(ops []*operation) error {
	var answered []*operation
	made := map[int64]*operation{}
	of := map[string]int64{}
	told := func(value string, rev int64) error {
		if was, ok := of[value]; ok && was != rev {
			return fmt.Errorf("value %q was made by revision %d, and by %d", value, was, rev)
		}
		of[value] = rev
		return nil
	}
	for _, o := range ops {
		if o.err != nil {
			continue
		}
		answered = append(answered, o)
		if o.changed() {
			if other := made[o.rev]; other != nil {
				return fmt.Errorf("revision %d was given twice: %v, and %v", o.rev, other, o)
			}
			made[o.rev] = o
			if o.value != "" {
				if err := told(o.value, o.rev); err != nil {
					return err
				}
			}
		}
		if o.seen != "" {
			if err := told(o.seen, o.mod); err != nil {
				return err
			}
		}
	}
	byCall, byRet := slices.Clone(answered), slices.Clone(answered)
	slices.SortFunc(byCall, func(a, b *operation) int { return cmp.Compare(a.call, b.call) })
	slices.SortFunc(byRet, func(a, b *operation) int { return cmp.Compare(a.ret, b.ret) })
	known := &operation{}
	for _, o := range byCall {
		for len(byRet) > 0 && byRet[0].ret < o.call {
			if byRet[0].rev > known.rev {
				known = byRet[0]
			}
			byRet = byRet[1:]
		}
		if o.rev < known.rev || o.changed() && o.rev == known.rev {
			return fmt.Errorf("revisions have gone back: %v came after %v", o, known)
		}
	}
	return nil
}

// excerpt returns the shortest wrong beginning of a history, with the operations before the error.
func excerpt(h []porcupine.Operation) string {
	slices.SortFunc(h, func(a, b porcupine.Operation) int {
		return cmp.Compare(a.Return, b.Return)
	})
	lo, hi := 0, len(h)
	for lo < hi {
		mid := (lo + hi) / 2
		if porcupine.CheckOperationsTimeout(registerModel, closed(h, mid),
			10*time.Second) == porcupine.Illegal {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	out := ""
	for _, o := range h[max(0, lo-20):min(lo, len(h))] {
		out += "\n  " + o.Input.(*operation).String()
	}
	return out
}

// closed returns the history of the first n operations to end. Operations that had begun by then
// may have been executed.
func closed(h []porcupine.Operation, n int) []porcupine.Operation {
	out := slices.Clone(h[:n])
	if n == 0 {
		return out
	}
	last := out[n-1].Return
	for _, o := range h[n:] {
		if op := o.Input.(*operation); o.Call < last && op.writes() {
			open := *op
			if open.err == nil {
				open.err = errOpen
			}
			o.Input, o.Return = &open, math.MaxInt64
			out = append(out, o)
		}
	}
	return out
}

var errOpen = errors.New("not over yet")
