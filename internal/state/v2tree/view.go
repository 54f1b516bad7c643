package v2tree

import (
	"github.com/cairn-kv/cairn/internal/base/ordered"
)

// Counts is the number of operations that succeeded and failed.
type Counts struct {
	Success uint64
	Fail    uint64
}

// Stats counts the operations since the tree was opened.
type Stats struct {
	Sets      Counts
	Creates   Counts
	Updates   Counts
	Swaps     Counts
	Deletes   Counts
	DeleteIfs Counts
	Expired   uint64
}

func (s *Stats) count(c *Counts, err *Error) {
	if err != nil {
		c.Fail++
	} else {
		c.Success++
	}
}

// View is the keyspace at one moment. Any number of goroutines may use it.
type View struct {
	nodes     nodes
	deadlines ordered.Set[deadline]
	records   records
	history   []*Event
	Index     uint64
	// RecordsIndex changes with every change of a record.
	RecordsIndex uint64
}

// View returns the present state. Later changes do not affect it.
func (t *Tree) View() *View {
	if t.view == nil {
		t.view = &View{nodes: t.nodes.Copy(), deadlines: t.deadlines.Copy(),
			records: t.records.Copy(),
			history: t.history, Index: t.index, RecordsIndex: t.recordsIndex}
	}
	return t.view
}

// Stats returns the counts since the tree was opened.
func (t *Tree) Stats() Stats { return t.stats }

// Due reports whether a node must expire at the time now.
func (v *View) Due(now int64) bool {
	d, ok := v.deadlines.Min()
	return ok && d.at <= now
}

// DueUntil returns now, or the earlier time at which the first n nodes have expired.
func (v *View) DueUntil(now int64, n int) int64 {
	if d, ok := v.deadlines.GetAt(n - 1); ok {
		return min(d.at, now)
	}
	return now
}

// Len returns the number of nodes without the root.
func (v *View) Len() int { return v.nodes.Len() }

// Get returns a node, or an error if it does not exist.
func (v *View) Get(path string) (*Node, error) {
	t := Tree{index: v.Index}
	t.nodes.Items = v.nodes
	n, err := t.find(path)
	return n, asError(err)
}

// Used reports whether clients have stored anything.
func (v *View) Used() bool { return v.nodes.Len() > 0 || v.records.Len() > 0 }

// All calls fn for every node in the order of paths, hidden ones included, until fn returns false.
func (v *View) All(fn func(n *Node) bool) { v.nodes.Scan(fn) }

// Each calls fn for the nodes below a directory in the order of their names, until fn returns
// false. Without deep it visits only the direct children, which have depth 1. It leaves out hidden
// nodes and everything below them.
func (v *View) Each(dir string, deep bool, fn func(n *Node, depth int) bool) {
	from := dir + "/"
	if dir == "/" {
		from = dir
	}
	for {
		skip := ""
		v.nodes.Ascend(&Node{Path: from}, func(n *Node) bool {
			if !below(n.Path, dir) {
				return false
			}
			depth, hidden := place(n.Path, dir)
			if hidden {
				skip = n.Path
				return false
			}
			if !fn(n, depth) {
				return false
			}
			if !deep && n.Dir {
				skip = n.Path
				return false
			}
			return true
		})
		if skip == "" {
			return
		}
		from = after(skip)
	}
}

// after returns a path that sorts after everything below p and before the next sibling of p.
func after(p string) string { return p + "\x00" }

// place returns the depth of a node below a directory, and whether its name is hidden.
func place(p, dir string) (depth int, hidden bool) {
	rest := p[len(dir):]
	if dir == "/" {
		rest = p
	}
	last := 0
	for i := range len(rest) {
		if rest[i] == '/' {
			depth++
			last = i
		}
	}
	return depth, last+1 < len(rest) && rest[last+1] == '_'
}

// Search returns the first event with an index of at least from that a watcher of the path gets, or
// nil. The error means that the history no longer has the index.
func (v *View) Search(path string, recursive bool, from uint64) (found *Event, err error) {
	if len(v.history) == 0 {
		return nil, nil
	}
	oldest := v.history[0].Index
	if from < oldest && oldest > 1 {
		return nil, &Error{CodeCleared, clearedCause(oldest, from), v.Index}
	}
	if from > v.Index {
		return nil, nil
	}
	for _, e := range v.history[max(from, oldest)-oldest:] {
		if e.Matches(path, recursive) {
			return e, nil
		}
	}
	return nil, nil
}
