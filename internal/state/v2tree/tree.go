// Package v2tree is the keyspace of the v2 API: a tree of directories and keys. One index counts
// all changes. The last thousand changes are kept as history.
//
// The package has no clock: callers pass the time. A request that fails changes nothing.
package v2tree

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// Window is the number of events in the history (W-30).
const Window = 1000

// The first byte of a key in the space Tree says what the record is.
const (
	recordNode   = 'n'
	recordEvent  = 'e'
	recordRecord = 'r'
)

type nodes = ordered.Set[*Node]

// deadline is the expiration of one node.
type deadline struct {
	at   int64
	path string
}

// Tree is the keyspace for its writer. Only one goroutine may use it.
type Tree struct {
	nodes     digest.Tree[*Node]
	deadlines ordered.Set[deadline]
	records   digest.Tree[record]
	// recordsIndex is the index of the last change of a record, or the index when the tree was
	// opened.
	recordsIndex uint64
	index        uint64
	unused       bool  // nothing has changed yet: see Rest
	time         int64 // time of the present request
	history      []*Event
	stats        Stats
	events       []*Event // events since the last call of TakeEvents
	view         *View    // the present view; nil after a change
}

func newTree() *Tree {
	return &Tree{
		nodes: digest.NewTree(func(a, b *Node) bool {
			return less(a.Path, b.Path)
		}, (*Node).digest),
		deadlines: ordered.New(ordered.DefaultDegree, func(a, b deadline) bool {
			return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.path, b.path)) < 0
		}),
		records: newRecords(),
		unused:  true,
	}
}

// less orders paths. A directory comes directly before everything below it, because a slash sorts
// before every other byte.
func less(a, b string) bool {
	n := min(len(a), len(b))
	for i := range n {
		x, y := a[i], b[i]
		if x == y {
			continue
		}
		if x == '/' {
			return true
		}
		if y == '/' {
			return false
		}
		return x < y
	}
	return len(a) < len(b)
}

// Open reads the keyspace from the engine.
func Open(eng engine.Engine) (*Tree, error) {
	t := newTree()
	var bad error
	err := eng.Scan(engine.Tree, nil, nil, func(k, v []byte) bool {
		switch k[0] {
		case recordNode:
			var n *Node
			if n, bad = parseNode(string(k[1:]), v); bad == nil {
				t.nodes.Set(n)
				if n.Expires != 0 {
					t.deadlines.Set(deadline{n.Expires, n.Path})
				}
			}
		case recordEvent:
			var e *Event
			if e, bad = parseEvent(v); bad == nil {
				t.history = append(t.history, e)
			}
		case recordRecord:
			var r record
			if r, bad = parseRecord(string(k[1:]), v); bad == nil {
				t.records.Set(r)
			}
		}
		if bad != nil {
			bad = fmt.Errorf("tree: record %q: %w", k, bad)
		}
		return bad == nil
	})
	if err == nil {
		err = bad
	}
	if err == nil {
		err = t.orderHistory()
	}
	t.recordsIndex = t.index
	return t, err
}

// orderHistory sorts the events of the ring, and sets the index to that of the last event.
func (t *Tree) orderHistory() error {
	slices.SortFunc(t.history, func(a, b *Event) int { return cmp.Compare(a.Index, b.Index) })
	for i, e := range t.history {
		if e.Index != t.history[0].Index+uint64(i) {
			return fmt.Errorf("tree: history has %d behind %d", e.Index, t.history[i-1].Index)
		}
		t.index = e.Index
		t.unused = false
	}
	return nil
}

// Begin sets the time of the next request, as Unix time in nanoseconds, or 0 if it is not known.
func (t *Tree) Begin(at int64) { t.time = at }

// Index returns the index of the last change.
func (t *Tree) Index() uint64 { return t.index }

// Events returns the events since the last call of TakeEvents.
func (t *Tree) Events() []*Event { return t.events }

// TakeEvents returns the events since its last call.
func (t *Tree) TakeEvents() []*Event {
	e := t.events
	t.events = nil
	return e
}

// Bump takes an index for a change that clients do not see.
func (t *Tree) Bump(b engine.Batch) { t.done(b, &Event{Action: Internal, Index: t.index + 1}) }

// Unused reports whether the keyspace has had no change yet.
func (t *Tree) Unused() bool { return t.unused }

// Rest gives an unused keyspace an index, as if there had been so many changes that clients do not
// see. They are stored with the first change.
func (t *Tree) Rest(index uint64) {
	t.index, t.recordsIndex, t.view, t.history = index, index, nil, nil
	for i := max(index, Window) - Window; i < index; i++ {
		t.history = append(t.history, &Event{Action: Internal, Index: i + 1})
	}
}

// Raise moves the index forward, so that each earlier index is out of the history.
func (t *Tree) Raise(b engine.Batch, by uint64) {
	t.Rest(t.index + by + Window)
	t.unused = true // so the next change stores the whole history
	t.Bump(b)
}

// done adds an event to the history.
func (t *Tree) done(b engine.Batch, e *Event) *Event {
	if t.unused {
		t.unused = false
		for _, old := range t.history {
			b.Set(engine.Tree, eventKey(old.Index), old.append(nil))
		}
	}
	t.index, t.view = e.Index, nil
	if e.Action != Internal {
		e.Time = t.time
	}
	b.Set(engine.Tree, eventKey(e.Index), e.append(nil))
	if len(t.history) >= Window {
		t.history = t.history[1:]
	}
	kept := e
	if e.before != nil {
		// The history must not keep the nodes of a thousand earlier trees.
		kept = new(*e)
		kept.before = nil
	}
	t.history = append(t.history, kept)
	t.events = append(t.events, e)
	return e
}

// eventKey returns the key of an event in the database. The events are a ring: a new event replaces
// the one that the history no longer has.
func eventKey(index uint64) []byte {
	return binary.BigEndian.AppendUint16([]byte{recordEvent}, uint16(index%Window))
}

func nodeKey(path string) []byte { return append([]byte{recordNode}, path...) }

// put stores a node, and replaces an earlier node with the same path.
func (t *Tree) put(b engine.Batch, n *Node) {
	if old, ok := t.nodes.Set(n); ok && old.Expires != 0 {
		t.deadlines.Delete(deadline{old.Expires, old.Path})
	}
	if n.Expires != 0 {
		t.deadlines.Set(deadline{n.Expires, n.Path})
	}
	b.Set(engine.Tree, nodeKey(n.Path), n.append(nil))
}

// largeDirectory is the number of nodes from which the engine deletes them as one range. Many small
// ranges would slow the engine down.
const largeDirectory = 1000

// drop removes a node and everything below it.
func (t *Tree) drop(b engine.Batch, n *Node) {
	all := []*Node{n}
	if n.Dir {
		t.nodes.Ascend(&Node{Path: n.Path + "/"}, func(x *Node) bool {
			if !below(x.Path, n.Path) {
				return false
			}
			all = append(all, x)
			return true
		})
	}
	for _, x := range all {
		t.nodes.Delete(x)
		if x.Expires != 0 {
			t.deadlines.Delete(deadline{x.Expires, x.Path})
		}
	}
	if len(all) >= largeDirectory {
		b.DeleteRange(engine.Tree, nodeKey(n.Path+"/"), nodeKey(n.Path+"0")) // "0" follows "/"
		all = all[:1]
	}
	for _, x := range all {
		b.Delete(engine.Tree, nodeKey(x.Path))
	}
}

func (t *Tree) get(path string) (*Node, bool) { return t.nodes.Get(&Node{Path: path}) }

var root = &Node{Path: "/", Dir: true}

// find returns a node. If it does not exist, the error names the first missing component, or the
// key that is in the way.
func (t *Tree) find(path string) (*Node, *Error) {
	if path == "/" {
		return root, nil
	}
	if n, ok := t.get(path); ok {
		return n, nil
	}
	return nil, t.missing(path)
}

func (t *Tree) missing(path string) *Error {
	for i := 1; i <= len(path); i++ {
		if i < len(path) && path[i] != '/' {
			continue
		}
		n, ok := t.get(path[:i])
		switch {
		case !ok:
			return t.refuse(CodeNotFound, path[:i])
		case !n.Dir && i < len(path):
			return t.refuse(CodeNotDir, path[:i])
		}
	}
	return nil
}

// blocked returns the error for a path that leads through a key, or nil.
func (t *Tree) blocked(path string) *Error {
	for i := 1; i < len(path); i++ {
		if path[i] != '/' {
			continue
		}
		n, ok := t.get(path[:i])
		if !ok {
			return nil
		}
		if !n.Dir {
			return t.refuse(CodeNotDir, path[:i])
		}
	}
	return nil
}

// makeParents creates the missing parent directories of a path (K-04).
func (t *Tree) makeParents(b engine.Batch, path string, index uint64) {
	for i := 1; i < len(path); i++ {
		if path[i] != '/' {
			continue
		}
		if _, ok := t.get(path[:i]); !ok {
			t.put(b, &Node{Path: path[:i], Dir: true, Created: index, Modified: index})
		}
	}
}

// ParentBytes returns the length of the paths of all parent directories together. Each directory is
// stored with its whole path, so the sum grows with the square of the depth.
func ParentBytes(path string) (sum int64) {
	for i := range len(path) {
		if path[i] == '/' {
			sum += int64(i)
		}
	}
	return sum
}
