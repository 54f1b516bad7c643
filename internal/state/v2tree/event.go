package v2tree

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Action is the kind of change that an event reports.
type Action uint8

// The values of Action (v2-http.md section 5).
const (
	Get Action = iota
	Set
	Create
	Update
	Delete
	CompareAndSwap
	CompareAndDelete
	Expire
	// Internal is a change that takes an index and is not shown to clients: of members, users or
	// roles.
	Internal
)

var actions = [...]string{"get", "set", "create", "update", "delete", "compareAndSwap",
	"compareAndDelete", "expire", "internal"}

func (a Action) String() string { return actions[a] }

// Removes reports whether the action also removes everything below the node.
func (a Action) Removes() bool { return a == Delete || a == CompareAndDelete || a == Expire }

// Event is one change. It is never changed in place, and all watchers share it.
type Event struct {
	Action  Action
	Index   uint64
	Node    *Node // the node after the change; a removed node has no value
	Prev    *Node // the node before the change; nil if it did not exist
	Refresh bool  // only the TTL has changed, so watchers do not get the event
	// Time is when the client sent the request, as Unix time in nanoseconds, or 0 if it is not
	// known. The remaining TTL in the event is computed from it.
	Time int64

	before nodes // the nodes before the removal of a directory
}

// Existed reports whether a node existed before the event. Events from history do not know it. They
// answer true for every node below a removed directory.
func (e *Event) Existed(path string) bool {
	if e.before == nil {
		return true
	}
	_, ok := e.before.Get(&Node{Path: path})
	return ok
}

// Matches reports whether a watcher of a path gets the event (v2-http.md section 7.2).
func (e *Event) Matches(path string, recursive bool) bool {
	if e.Refresh || e.Action == Internal {
		return false
	}
	p := e.Node.Path
	switch {
	case p == path:
		return true
	case below(p, path):
		return recursive && !Hidden(p, path)
	case e.Action.Removes() && e.Node.Dir && below(path, p):
		return e.Existed(path)
	}
	return false
}

func (e *Event) append(b []byte) []byte {
	b = slices.Grow(b, e.Node.size()+e.Prev.size()+fieldBytes)
	b = wire.AppendUint(b, 1, uint64(e.Action))
	for i, n := range []*Node{e.Node, e.Prev} {
		if n == nil {
			continue
		}
		b = protowire.AppendTag(b, protowire.Number(2+2*i), protowire.BytesType)
		b = protowire.AppendString(b, n.Path)
		b = protowire.AppendTag(b, protowire.Number(3+2*i), protowire.BytesType)
		b = protowire.AppendBytes(b, n.append(nil))
	}
	if e.Refresh {
		b = wire.AppendUint(b, 6, 1)
	}
	b = wire.AppendUint(b, 7, e.Index)
	return wire.AppendUint(b, 8, uint64(e.Time))
}

func parseEvent(b []byte) (*Event, error) {
	e := &Event{}
	var path string
	for len(b) > 0 {
		num, typ, k := protowire.ConsumeTag(b)
		if k < 0 {
			return nil, errMalformed
		}
		b = b[k:]
		if typ == protowire.VarintType {
			v, k := protowire.ConsumeVarint(b)
			if k < 0 {
				return nil, errMalformed
			}
			b = b[k:]
			switch num {
			case 1:
				if v > uint64(Internal) {
					return nil, errMalformed
				}
				e.Action = Action(v)
			case 6:
				e.Refresh = v != 0
			case 7:
				e.Index = v
			case 8:
				e.Time = int64(v)
			}
			continue
		}
		if typ != protowire.BytesType {
			return nil, errMalformed
		}
		v, k := protowire.ConsumeBytes(b)
		if k < 0 {
			return nil, errMalformed
		}
		b = b[k:]
		switch num {
		case 2, 4:
			path = string(v)
		case 3, 5:
			n, err := parseNode(path, v)
			if err != nil {
				return nil, err
			}
			if num == 3 {
				e.Node = n
			} else {
				e.Prev = n
			}
		}
	}
	if e.Index == 0 || e.Node == nil && e.Action != Internal {
		return nil, errMalformed
	}
	return e, nil
}
