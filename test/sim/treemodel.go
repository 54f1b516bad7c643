package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/wire"
)

// treeModel is a simple model of the v2 API's keyspace: a map that it searches from end to end, and
// a list of all events. It gets each applied entry once, computes the expected effects itself, and
// compares them with the machine's.
type treeModel struct {
	now        map[string]v2tree.Node
	events     []v2tree.Event // event i has index i+1
	versions   map[string][]nodeVersion
	ackedIndex uint64 // the highest index that a client knows
}

// nodeVersion is the state of a node from an index on.
type nodeVersion struct {
	index uint64
	node  v2tree.Node // has no path if the node does not exist
}

func newTreeModel() *treeModel {
	return &treeModel{now: map[string]v2tree.Node{}, versions: map[string][]nodeVersion{}}
}

func (t *treeModel) index() uint64 { return uint64(len(t.events)) }

// applied compares the effects of an applied entry with the effects that the model expects. before
// is the index before the entry. As long as the keyspace was never used, it follows from the
// members.
func (t *treeModel) applied(c wire.Command, eff *machine.Effects, before uint64) {
	if !slices.ContainsFunc(t.events, func(e v2tree.Event) bool {
		return e.Action != v2tree.Internal
	}) {
		t.events = nil
		for i := range before {
			t.events = append(t.events, v2tree.Event{Action: v2tree.Internal, Index: i + 1})
		}
	}
	first := len(t.events)
	var q wire.V2Request
	if c.Kind == wire.KindV2 {
		var err error
		q, err = wire.ParseV2Request(c.Body)
		must(err)
	}
	if c.Kind != wire.KindV2 || q.Path == machine.MirrorRecord || q.Path == machine.LimitsRecord ||
		q.Path == machine.RepeatRecord {
		for _, e := range eff.Events { // a membership change also takes an index
			if e.Action != v2tree.Internal || e.Index != t.index()+1 {
				fail("v2 model", "an entry of kind %v caused the unexpected event %v at index %d",
					c.Kind,
					e.Action, e.Index)
			}
			t.events = append(t.events, *e)
		}
		return
	}
	code := t.apply(&q)
	want := t.events[first:]
	r := eff.Results[0]
	if len(eff.Events) != len(want) {
		fail("v2 model", "%+v caused %d events, want %d (%v)", q, len(eff.Events),
			len(want), r.Err)
	}
	for i, e := range eff.Events {
		if got, ought := eventText(e), eventText(&want[i]); got != ought {
			fail("v2 model", "%+v caused %s, want %s", q, got, ought)
		}
	}
	var refused *v2tree.Error
	if errors.As(r.Err, &refused); r.Err != nil && refused == nil {
		fail("v2 model", "%+v failed: %v", q, r.Err)
	}
	switch {
	case code == 0 && r.Err != nil, code != 0 && (refused == nil || refused.Code != code ||
		refused.Index != t.index()):
		fail("v2 model", "%+v returned %v, want code %d at index %d", q, r.Err, code, t.index())
	case code == 0 && q.Method != wire.V2Sync && r.Event != eff.Events[0]:
		fail("v2 model", "%+v returned the event of another request", q)
	}
}

func eventText(e *v2tree.Event) string {
	b := fmt.Sprintf("%v %d", e.Action, e.Index)
	for _, n := range []*v2tree.Node{e.Node, e.Prev} {
		if n != nil {
			b += fmt.Sprintf(" %+v", *n)
		}
	}
	return b
}

// apply applies a request to the model. It returns the expected error code, or 0 if there is no
// error.
func (t *treeModel) apply(q *wire.V2Request) (code int) {
	if q.Method == wire.V2Sync {
		t.expire(q.Time)
		return 0
	}
	path := strings.TrimPrefix(q.Path, "/1")
	index := t.index() + 1
	fresh := v2tree.Node{Path: path, Dir: q.Dir, Value: q.Val, Created: index, Modified: index,
		Expires: q.Expiration}
	if q.Dir {
		fresh.Value = ""
	}
	old, there := t.now[path]
	missing, blocked := t.checkParents(path)
	compared := q.PrevValue != "" || q.PrevIndex != 0
	holds := (q.PrevValue == "" || q.PrevValue == old.Value) &&
		(q.PrevIndex == 0 || q.PrevIndex == old.Modified)
	switch {
	case q.Method == wire.V2Post:
		fresh.Path = fmt.Sprintf("%s/%020d", path, index)
		if _, blocked := t.checkParents(fresh.Path); blocked {
			return v2tree.CodeNotDir
		}
		t.put(v2tree.Create, fresh, nil)
	case q.Method == wire.V2Delete:
		switch {
		case !there && blocked:
			return v2tree.CodeNotDir
		case !there:
			return v2tree.CodeNotFound
		case compared && old.Dir, old.Dir && !q.Dir && !q.Recursive:
			return v2tree.CodeNotFile
		case compared && !holds:
			return v2tree.CodeTestFailed
		case old.Dir && !q.Recursive && len(t.descendants(path)) > 0:
			return v2tree.CodeNotEmpty
		case compared:
			t.remove(v2tree.CompareAndDelete, old)
		default:
			t.remove(v2tree.Delete, old)
		}
	case q.PrevExist != nil && !*q.PrevExist:
		switch {
		case blocked:
			return v2tree.CodeNotDir
		case there:
			return v2tree.CodeExists
		}
		t.put(v2tree.Create, fresh, nil)
	case compared || q.PrevExist != nil:
		switch {
		case !there && blocked:
			return v2tree.CodeNotDir
		case !there && missing:
			return v2tree.CodeNotFound
		case old.Dir && (compared || q.Val != ""):
			return v2tree.CodeNotFile
		case compared && !holds:
			return v2tree.CodeTestFailed
		}
		fresh.Created = old.Created
		fresh.Dir = old.Dir
		fresh.Value = q.Val
		if q.Refresh {
			fresh.Value = old.Value
		}
		action := v2tree.Update
		if compared {
			action = v2tree.CompareAndSwap
		}
		t.put(action, fresh, &old)
	default:
		switch {
		case blocked:
			return v2tree.CodeNotDir
		case q.Refresh && !there:
			return v2tree.CodeNotFound
		case there && old.Dir:
			return v2tree.CodeNotFile
		}
		if q.Refresh {
			fresh.Value = old.Value
		}
		if there {
			t.put(v2tree.Set, fresh, &old)
		} else {
			t.put(v2tree.Set, fresh, nil)
		}
	}
	t.events[len(t.events)-1].Refresh = q.Refresh
	return 0
}

// checkParents reports whether the path or one of its parents is missing, and whether a parent is a
// key and not a directory.
func (t *treeModel) checkParents(path string) (missing, blocked bool) {
	if _, ok := t.now[path]; !ok {
		missing = true
	}
	parts := strings.Split(path[1:], "/")
	for i := range len(parts) - 1 {
		n, ok := t.now["/"+strings.Join(parts[:i+1], "/")]
		switch {
		case !ok:
			return true, false
		case !n.Dir:
			return missing, true
		}
	}
	return missing, false
}

// descendants returns the paths below a directory, in no particular order.
func (t *treeModel) descendants(dir string) (out []string) {
	for p := range t.now {
		if strings.HasPrefix(p, dir+"/") {
			out = append(out, p)
		}
	}
	return out
}

// put creates or replaces a node, creates its missing parents, and records the event.
func (t *treeModel) put(a v2tree.Action, n v2tree.Node, old *v2tree.Node) {
	index := t.index() + 1
	parts := strings.Split(n.Path[1:], "/")
	for i := range len(parts) - 1 {
		dir := "/" + strings.Join(parts[:i+1], "/")
		if _, ok := t.now[dir]; !ok {
			t.setNode(dir, index, v2tree.Node{Path: dir, Dir: true, Created: index,
				Modified: index})
		}
	}
	t.setNode(n.Path, index, n)
	t.events = append(t.events, v2tree.Event{Action: a, Index: index, Node: &n, Prev: old})
}

// remove deletes a node with its descendants, and records the event.
func (t *treeModel) remove(a v2tree.Action, n v2tree.Node) {
	index := t.index() + 1
	for _, p := range append(t.descendants(n.Path), n.Path) {
		t.setNode(p, index, v2tree.Node{})
	}
	stopped := v2tree.Node{Path: n.Path, Dir: n.Dir, Created: n.Created, Modified: index}
	t.events = append(t.events, v2tree.Event{Action: a, Index: index, Node: &stopped, Prev: &n})
}

// setNode records a node's new state; a node without a path is deleted.
func (t *treeModel) setNode(path string, index uint64, n v2tree.Node) {
	if n.Path == "" {
		delete(t.now, path)
	} else {
		t.now[path] = n
	}
	t.versions[path] = append(t.versions[path], nodeVersion{index, n})
}

// expire deletes the expired nodes in the order of their expiration times; nodes with the same time
// are ordered by path. A node that was deleted together with its directory does not expire again.
func (t *treeModel) expire(until int64) {
	for {
		var next *v2tree.Node
		for _, n := range t.now {
			if n.Expires == 0 || n.Expires > until {
				continue
			}
			if next == nil || n.Expires < next.Expires || n.Expires == next.Expires &&
				n.Path < next.Path {
				next = &n
			}
		}
		if next == nil {
			return
		}
		t.remove(v2tree.Expire, *next)
	}
}

// at returns the node of a path as of an index.
func (t *treeModel) at(path string, index uint64) v2tree.Node {
	vs := t.versions[path]
	for i := len(vs) - 1; i >= 0; i-- {
		if vs[i].index <= index {
			return vs[i].node
		}
	}
	return v2tree.Node{}
}

// list returns the nodes below a directory as of an index, sorted by path.
func (t *treeModel) list(dir string, index uint64) (out []v2tree.Node) {
	for _, p := range sortedKeys(t.versions) {
		if !strings.HasPrefix(p, dir+"/") {
			continue
		}
		if n := t.at(p, index); n.Path != "" {
			out = append(out, n)
		}
	}
	slices.SortFunc(out, func(a, b v2tree.Node) int { return strings.Compare(a.Path, b.Path) })
	return out
}

// notifies reports whether a watcher of a path gets an event. maybe is true if both are correct:
// the event deletes a directory in which the path did not exist. A member only knows that while it
// applies the event.
func (t *treeModel) notifies(e *v2tree.Event, path string, recursive bool) (yes, maybe bool) {
	if e.Action == v2tree.Internal || e.Refresh {
		return false, false
	}
	p := e.Node.Path
	switch {
	case p == path:
		return true, false
	case path == "/" || strings.HasPrefix(p, path+"/"):
		return recursive, false
	case e.Action.Removes() && strings.HasPrefix(path, p+"/"):
		there := t.at(path, e.Index-1).Path != ""
		return there, !there
	}
	return false, false
}
