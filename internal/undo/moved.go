package undo

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// This file keeps the last copy of a moved value. A change has moved a value if it has deleted it
// under one key, the origin, and has put it under another one, the holder. An undo overwrites or
// deletes the holder only after the origin has the value again.

const (
	// maxOrigins bounds the deletions that a plan remembers, at about 100 MB. Beyond it, the keys
	// of a marked move stay.
	maxOrigins = 1 << 20
	maxTies    = 64 // names that are compared if several fit equally well
)

var valueSeed = maphash.MakeSeed()

func sumOf(value string) uint64 { return maphash.String(valueSeed, value) }

// movedValue is one value in one change.
type movedValue struct {
	change int64 // its first revision
	sum    uint64
}

// origin is a deleted key.
type origin struct {
	backwards string // the key from its end: a move keeps the end of each name
	written   int64  // the revision of its value
}

func reversed(text string) string {
	b := []byte(text)
	slices.Reverse(b)
	return string(b)
}

// origins has what the changes of a plan have deleted.
type origins struct {
	byValue map[movedValue][]origin
	count   int
	marks   map[int64]*Mark // by revision
}

func (o *origins) valueIn(revision int64, sum uint64) movedValue {
	if mark := o.marks[revision]; mark != nil {
		revision = mark.First
	}
	return movedValue{revision, sum}
}

func (o *origins) add(c Change) {
	if c.Mark != nil {
		o.marks[c.Revision] = c.Mark
	}
	if c.Deleted && c.Previous != nil && o.count < maxOrigins {
		value := o.valueIn(c.Revision, sumOf(string(c.Previous.Value)))
		o.byValue[value] = append(o.byValue[value],
			origin{reversed(string(c.Kv.Key)), c.Previous.ModRevision})
		o.count++
	}
}

// sort follows the last add.
func (o *origins) sort() {
	for _, keys := range o.byValue {
		slices.SortFunc(keys, func(a, b origin) int {
			return cmp.Compare(a.backwards, b.backwards)
		})
	}
}

// nearest chooses the key that has lost a value, and whose name ends most like the holder's.
func (o *origins) nearest(value movedValue, holder string) (best origin, found bool) {
	keys, name := o.byValue[value], reversed(holder)
	i, _ := slices.BinarySearchFunc(keys, name, func(o origin, name string) int {
		return strings.Compare(o.backwards, name)
	})
	fit := func(o origin) int { return len(commonPrefix(o.backwards, name)) }
	for _, other := range keys[max(0, i-maxTies):min(len(keys), i+maxTies)] {
		isBetter := cmp.Or(fit(other)-fit(best), len(best.backwards)-len(other.backwards)) > 0
		if other.backwards != name && (!found || isBetter) {
			best, found = other, true
		}
	}
	return best, found
}

// of returns the key from which the undone revisions have moved the value of a holder. It is ""
// for a key of a marked move whose origin the user may not read.
func (o *origins) of(holder *client.KeyValue, undone Revisions) (key string, wasMoved bool) {
	sum := sumOf(string(holder.Value))
	from, found := o.nearest(o.valueIn(holder.ModRevision, sum), string(holder.Key))
	if !found { // a program may have written the same value again
		from, found = o.nearest(o.valueIn(holder.CreateRevision, sum), string(holder.Key))
	}
	if !found {
		mark := o.marks[holder.ModRevision]
		return "", mark != nil && mark.Command == changemark.Move
	}
	for undone.Has(from.written) { // then the value comes from an earlier move, or is undone itself
		earlier, found := o.nearest(o.valueIn(from.written, sum), reversed(from.backwards))
		if !found || earlier.written >= from.written {
			return "", false
		}
		from = earlier
	}
	return reversed(from.backwards), true
}

// holders are the writes that would destroy a moved value. They wait for the rest of the plan.
type holders struct {
	writes bulk.Spool
	byKey  map[string]*holder
	// restored has the values that the plan gives to origins, and the places of these writes.
	restored map[string]restoredValue
}

type holder struct {
	origin string
	sum    uint64 // of the moved value
	write  restoredValue
	fate   fateOfHolder
}

type restoredValue struct {
	sum     uint64
	order   int64 // see bulk.Write.Created
	written bool
}

type fateOfHolder int

const (
	undecided   fateOfHolder = iota
	lastCopy                 // it stays
	originHasIt              // somebody has brought the value back
	afterOrigin              // the plan brings the value back first
)

// holdIfMoved reports whether the write of a step has to wait for judgeHolders.
func (p *Plan) holdIfMoved(ctx context.Context, s Step) (held bool, _ error) {
	if s.Action == BringBack || p.choice.names(s.Key) {
		return false, nil
	}
	found := p.survey(ctx, true)
	from, wasMoved := found.origins.of(s.Now, found.covered)
	if !wasMoved {
		return false, nil
	}
	w := s.write()
	p.holders.byKey[s.Key] = &holder{origin: from, sum: sumOf(string(s.Now.Value)),
		write: restoredValue{sumOf(w.Value), w.Created, !w.Delete}}
	p.holders.restored[from] = restoredValue{}
	return true, p.holders.writes.Add(w)
}

// judgeHolders adds the holders whose values are safe.
func (p *Plan) judgeHolders(ctx context.Context) error {
	err := p.expected.Each(func(w bulk.Write) error {
		if _, isOrigin := p.holders.restored[w.Key]; isOrigin {
			p.holders.restored[w.Key] = restoredValue{w.Sum, w.Created, true}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.holders.writes.Each(func(w bulk.Write) error {
		h := p.holders.byKey[w.Key]
		if err := p.decideFate(ctx, h); err != nil {
			return err
		}
		w.Created = h.write.order
		s, err := p.stepOf(ctx, w)
		if err != nil {
			return err
		}
		switch h.fate {
		case lastCopy:
			s.Left, s.Origin = LastCopy, h.origin
			return p.onStep(s)
		case afterOrigin:
			w.Needs, s.Origin = h.origin, h.origin
		}
		return p.add(s, w)
	})
}

func (p *Plan) decideFate(ctx context.Context, h *holder) error {
	if h.fate != undecided {
		return nil
	}
	h.fate = lastCopy // this also ends a circle of moves
	if h.origin == "" {
		return nil
	}
	restored := p.holders.restored[h.origin]
	if other := p.holders.byKey[h.origin]; other != nil { // one prefix lies in the other
		if err := p.decideFate(ctx, other); err != nil {
			return err
		}
		if other.fate != lastCopy {
			restored = other.write
		}
	}
	if restored.written {
		if restored.sum == h.sum {
			h.fate, h.write.order = afterOrigin, max(h.write.order, restored.order+1)
		}
		return nil
	}
	now, err := GetOne(ctx, p.cluster.Client, h.origin)
	if now != nil && sumOf(string(now.Value)) == h.sum {
		h.fate = originHasIt
	}
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil
	}
	return err
}
