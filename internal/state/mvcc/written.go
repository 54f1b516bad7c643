package mvcc

import "github.com/cairn-kv/cairn/internal/wire"

// Checkpoint is the place of a view among the views of its database. It holds none of the memory of
// the view. The zero value belongs to no database.
type Checkpoint struct {
	store *byte
	epoch uint64 // each later write copies its nodes into a higher one
	rev   int64
}

// Checkpoint returns the checkpoint of a view that Store.View has made.
func (v View) Checkpoint() Checkpoint { return Checkpoint{v.store, v.root.epoch, v.rev} }

// Rev returns the revision of the checkpoint's view.
func (c Checkpoint) Rev() int64 { return c.rev }

// Follows reports whether the view has the database of a checkpoint, and is not older.
func (v View) Follows(c Checkpoint) bool { return v.store == c.store && v.rev >= c.rev }

// EachWrittenSince calls fn for ranges that have all keys that were put or deleted after a
// checkpoint, in ascending order, until fn returns false. It leaves out the ranges below from. Each
// range has only a few live keys. If the view does not follow the checkpoint, they cover all keys.
//
// It visits only the nodes that the writer has copied since then. So it costs the writer nothing,
// and needs no history: a compaction hides no change from it.
func (v View) EachWrittenSince(c Checkpoint, from string, fn func(wire.Range) bool) {
	isOld := func(n *node) bool { return n.epoch <= c.epoch }
	if !v.Follows(c) {
		isOld = func(*node) bool { return false }
	}
	var visit func(n *node, bounds wire.Range) bool
	visit = func(n *node, bounds wire.Range) bool {
		in := n.inner()
		switch {
		case bounds.Hi != "" && bounds.Hi <= from:
			return true
		case n.mark() != nil: // it has no epoch
			return fn(bounds)
		case isOld(n):
			return true
		case in == nil || n.live == 0:
			return fn(bounds)
		}
		for i, child := range in.children {
			if !visit(child, in.boundsOf(i, bounds)) {
				return false
			}
		}
		return true
	}
	visit(v.root.node, wire.Range{})
}
