package v2tree

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire/v2store"
)

// Adopt replaces the keyspace by the one in the v2 store of an etcd.
func (t *Tree) Adopt(b engine.Batch, s *v2store.Store) {
	b.DeleteRange(engine.Tree, nil, nil)
	events := t.events
	*t = *newTree()
	if n := s.Root.Find(v2store.Keys); n != nil {
		t.adoptNodes(b, n)
	}
	if n := s.Root.Find(v2store.Users); n != nil {
		t.adoptRecords(b, n)
	}
	for _, e := range history(s) {
		t.done(b, e)
	}
	t.recordsIndex = t.index
	t.events = events // nobody has waited for the adopted ones
}

func (t *Tree) adoptNodes(b engine.Batch, dir *v2store.Node) {
	for _, n := range dir.Children {
		x := &Node{Path: keyPath(n.Path), Dir: n.Children != nil, Value: n.Value,
			Created: n.CreatedIndex, Modified: n.ModifiedIndex,
			Expires: expiration(int64(n.ExpireTime))}
		t.put(b, x)
		t.adoptNodes(b, n)
	}
}

func (t *Tree) adoptRecords(b engine.Batch, n *v2store.Node) {
	r := record{path: n.Path, dir: n.Children != nil, value: n.Value}
	t.records.Set(r)
	b.Set(engine.Tree, recordKey(r.path), r.append(nil))
	for _, c := range n.Children {
		t.adoptRecords(b, c)
	}
}

// history returns the last events of a store without a gap, up to the index of the store.
func history(s *v2store.Store) []*Event {
	var out []*Event
	for _, e := range s.Events() {
		index := e.Node.ModifiedIndex
		if n := len(out); n > 0 && index != out[n-1].Index+1 {
			out = out[:0]
		}
		if index > 0 { // only a damaged store has an event without an index
			out = append(out, adoptEvent(e))
		}
	}
	if n := len(out); s.CurrentIndex > 0 && (n == 0 || out[n-1].Index != s.CurrentIndex) {
		out = []*Event{{Action: Internal, Index: s.CurrentIndex}}
	}
	return out
}

func adoptEvent(e *v2store.Event) *Event {
	action := slices.Index(actions[:], e.Action)
	if action < 0 || !strings.HasPrefix(e.Node.Key, "/"+v2store.Keys+"/") {
		return &Event{Action: Internal, Index: e.Node.ModifiedIndex}
	}
	out := &Event{Action: Action(action), Index: e.Node.ModifiedIndex, Refresh: e.Refresh,
		Node: adoptEventNode(e.Node)}
	if e.PrevNode != nil {
		out.Prev = adoptEventNode(e.PrevNode)
	}
	if x := e.Node.Expiration; x != 0 {
		out.Time = int64(x) - e.Node.TTL*1e9
	}
	return out
}

func adoptEventNode(n *v2store.EventNode) *Node {
	out := &Node{Path: keyPath(n.Key), Dir: n.Dir, Created: n.CreatedIndex,
		Modified: n.ModifiedIndex, Expires: expiration(int64(n.Expiration))}
	if n.Value != nil {
		out.Value = *n.Value
	}
	return out
}

// keyPath returns the path that clients see.
func keyPath(path string) string { return strings.TrimPrefix(path, "/"+v2store.Keys) }

// Fill adds the keyspace to the v2 store of an etcd. The history stays behind.
func (v *View) Fill(s *v2store.Store) {
	s.CurrentIndex = v.Index
	// A watch from an index in the past gets the answer that its events are gone.
	s.WatcherHub.EventHistory.StartIndex = v.Index + 1
	s.WatcherHub.EventHistory.LastIndex = v.Index
	v.All(func(n *Node) bool {
		x := s.Root.Dir(v2store.Keys).Make(n.Path, n.Dir)
		x.Value = n.Value
		x.CreatedIndex, x.ModifiedIndex = n.Created, n.Modified
		x.ExpireTime = v2store.Time(n.Expires)
		return true
	})
	v.records.Scan(func(r record) bool {
		if strings.HasPrefix(r.path, "/"+v2store.Users) {
			s.Root.Make(r.path, r.dir).Value = r.value
		}
		return true
	})
}
