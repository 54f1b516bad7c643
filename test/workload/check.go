package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/anishathalye/porcupine"
)

// ErrNoResponse is in the error of Verify if the client could not read.
var ErrNoResponse = errors.New("the keys cannot be read")

// Check returns an error unless the history of each key is linearizable, and the revisions agree
// with it. Operations may still run.
func (h *History) Check() error { return check(h.Ops()) }

// Verify reads all keys with a prefix, and checks the history together with that read. So it finds
// a lost write, and a write that took effect twice. Operations may still run.
func (h *History) Verify(ctx context.Context, c Client, prefix string) error {
	read := Op{Kind: Get, Via: "the last read", Call: h.Now(), begin: h.tick()}
	kvs, rev, err := c.List(ctx, prefix)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	read.Rev, read.Ret, read.end = rev, h.Now(), h.tick()
	ops := h.Ops()
	reads, writes := map[string]Op{}, map[string]int64{}
	for _, o := range ops {
		if read.Key = o.Key; strings.HasPrefix(o.Key, prefix) {
			reads[o.Key] = read
		}
		if o.Changed() || o.unknown() {
			writes[o.Key]++
		}
	}
	for _, kv := range kvs {
		if r, ours := reads[string(kv.Key)]; ours {
			if kv.Version > writes[r.Key] {
				return fmt.Errorf("%s has version %d after %d writes", r.Key, kv.Version,
					writes[r.Key])
			}
			r.Seen, r.Mod = string(kv.Value), kv.ModRevision
			reads[r.Key] = r
		}
	}
	return check(slices.AppendSeq(ops, maps.Values(reads)))
}

func byEnd(a, b Op) int { return cmp.Compare(a.end, b.end) }

func check(ops []Op) error {
	if err := checkRevisions(ops); err != nil {
		return err
	}
	keys := map[string][]Op{}
	for _, o := range ops {
		keys[o.Key] = append(keys[o.Key], o)
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		switch linearizable(keys[key]) {
		case porcupine.Illegal:
			return fmt.Errorf("what clients saw of key %s is not linearizable:%s", key,
				excerpt(keys[key]))
		case porcupine.Unknown:
			return fmt.Errorf("the %d operations on key %s overlap too much to be checked",
				len(keys[key]), key)
		}
	}
	return nil
}

// register is the state of one key.
type register struct {
	value string
	// deletes counts the deletes without a response that can still take effect. As operations that
	// never end, they would double the work of the search each.
	deletes int
}

// step reports whether an operation from settle is valid in this state, and returns the next one.
func (r register) step(o *Op) (bool, register) {
	switch {
	case o.Err != nil:
		return true, register{r.value, r.deletes + 1}
	case o.Kind == Put:
		return true, register{o.Value, r.deletes}
	}
	found := o.found()
	if found == "" && r.value != "" && r.deletes > 0 {
		r = register{"", r.deletes - 1}
	}
	valid := found == r.value && (o.Kind != Swap || o.Swapped == (found == o.Expect))
	if o.Swapped || o.Kind == Delete {
		r.value = o.Value
	}
	return valid, r
}

// found returns the value that the key had, as the response to a Get, Delete or Swap shows it.
func (o Op) found() string {
	if o.Swapped {
		return o.Expect
	}
	return o.Seen
}

// mostSteps bounds the search for one key. A limit on time would never expire in virtual time.
const mostSteps = 50_000_000

// linearizable checks the operations on one key.
func linearizable(ops []Op) porcupine.CheckResult {
	steps := 0
	model := porcupine.Model{
		Init: func() any { return register{} },
		Step: func(state, in, _ any) (bool, any) {
			if steps++; steps > mostSteps {
				return false, state
			}
			return state.(register).step(in.(*Op))
		},
	}
	var settled []porcupine.Operation
	for _, o := range settle(ops) {
		settled = append(settled, porcupine.Operation{Input: &o, Call: o.begin, Return: o.end})
	}
	switch {
	case porcupine.CheckOperations(model, settled):
		return porcupine.Ok
	case steps > mostSteps:
		return porcupine.Unknown
	}
	return porcupine.Illegal
}

// settle decides what the operations without a response have done. If a client saw the value of
// such a write, the write took effect before that. If not, nothing depends on it, because each
// operation that reads a key shows its value. Only the deletes keep their error.
func settle(ops []Op) (out []Op) {
	seenBy := map[string]int64{}
	saw := func(value string, at int64) {
		if was, ok := seenBy[value]; !ok || at < was {
			seenBy[value] = at
		}
	}
	for _, o := range ops {
		if o.Err == nil {
			saw(o.found(), o.end)
		}
	}
	for _, o := range slices.Backward(ops) { // a swap may rest on an earlier one
		if at, seen := seenBy[o.Value]; seen && o.Kind == Swap && o.unknown() {
			saw(o.Expect, at)
		}
	}
	for _, o := range ops {
		switch at, seen := seenBy[o.Value]; {
		case o.Err == nil:
		case o.unknown() && o.Kind == Delete:
			o.end = o.begin
		case o.unknown() && seen && at > o.begin:
			o.Err, o.Swapped, o.end = nil, o.Kind == Swap, at
		default:
			continue
		}
		out = append(out, o)
	}
	return out
}

// excerpt returns the last operations of the shortest wrong beginning of the history of a key.
func excerpt(ops []Op) (text string) {
	ended := slices.DeleteFunc(slices.Clone(ops), func(o Op) bool { return o.end == 0 })
	slices.SortFunc(ended, byEnd)
	n := sort.Search(len(ended)-1, func(n int) bool {
		var then []Op
		for _, o := range ops {
			if o.end > ended[n].end {
				o.Err = errOpen
			}
			if o.begin < ended[n].end {
				then = append(then, o)
			}
		}
		return linearizable(then) == porcupine.Illegal
	})
	for _, o := range ended[max(0, n-20) : n+1] {
		text += "\n  " + o.String()
	}
	return text
}

// checkRevisions checks that the revision never decreases, that each change has its own revision,
// and that a value always has the revision that wrote it.
func checkRevisions(ops []Op) error {
	ops = slices.DeleteFunc(slices.Clone(ops), func(o Op) bool {
		return o.Err != nil || o.Rev == 0
	})
	made, of := map[int64]Op{}, map[string]int64{}
	told := func(value string, rev int64) error {
		if was, ok := of[value]; ok && was != rev && value != "" {
			return fmt.Errorf("value %q was made by revision %d, and by %d", value, was, rev)
		}
		of[value] = rev
		return nil
	}
	for _, o := range ops {
		if err := told(o.Seen, o.Mod); err != nil {
			return err
		}
		if !o.Changed() {
			continue
		}
		if other, twice := made[o.Rev]; twice {
			return fmt.Errorf("revision %d was given twice: %v, and %v", o.Rev, other, o)
		}
		made[o.Rev] = o
		if err := told(o.Value, o.Rev); err != nil {
			return err
		}
	}
	ended := slices.SortedFunc(slices.Values(ops), byEnd)
	slices.SortFunc(ops, func(a, b Op) int { return cmp.Compare(a.begin, b.begin) })
	var known Op
	for _, o := range ops {
		for ; len(ended) > 0 && ended[0].end < o.begin; ended = ended[1:] {
			if ended[0].Rev > known.Rev {
				known = ended[0]
			}
		}
		if o.Rev < known.Rev || o.Changed() && o.Rev == known.Rev {
			return fmt.Errorf("revisions have gone back: %v came after %v", o, known)
		}
	}
	return nil
}
