// Package v2store is the JSON in which etcd 3.4 to 3.6 keep their v2 store in raft snapshots. In
// 3.4 and 3.5 it has the members, the cluster version and all data of the v2 API.
package v2store

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Store is a v2 store at one moment.
type Store struct {
	Root           *Node
	WatcherHub     Hub
	CurrentIndex   uint64
	Stats          map[string]uint64
	CurrentVersion int
	// Copy is true if a cairn has made the store for etcds: all of it is in the database, too. An
	// etcd ignores the field.
	Copy bool `json:",omitempty"`
}

// Hub has the history of changes.
type Hub struct {
	EventHistory struct {
		Queue struct {
			Events   []*Event // a ring buffer, with null in the places that are not in use
			Size     int
			Front    int
			Back     int
			Capacity int
		}
		StartIndex uint64
		LastIndex  uint64
	}
}

// Node is a key or a directory.
type Node struct {
	Path          string
	CreatedIndex  uint64
	ModifiedIndex uint64
	ExpireTime    Time // 0 if the node does not expire
	Value         string
	Children      map[string]*Node // nil for a key
}

// Event is a change in the history.
type Event struct {
	Action   string     `json:"action"`
	Node     *EventNode `json:"node,omitempty"`
	PrevNode *EventNode `json:"prevNode,omitempty"`
	Refresh  bool       `json:"refresh,omitempty"`
}

// EventNode is a node in an event.
type EventNode struct {
	Key           string  `json:"key,omitempty"`
	Value         *string `json:"value,omitempty"`
	Dir           bool    `json:"dir,omitempty"`
	Expiration    Time    `json:"expiration,omitzero"`
	TTL           int64   `json:"ttl,omitempty"` // in seconds, at the time of the event
	ModifiedIndex uint64  `json:"modifiedIndex,omitempty"`
	CreatedIndex  uint64  `json:"createdIndex,omitempty"`
}

// Time is a moment, as Unix time in nanoseconds. 0 stands for none.
type Time int64

// MarshalJSON implements json.Marshaler.
func (t Time) MarshalJSON() ([]byte, error) {
	if t == 0 {
		return time.Time{}.MarshalJSON()
	}
	return time.Unix(0, int64(t)).UTC().MarshalJSON()
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Time) UnmarshalJSON(b []byte) error {
	var at time.Time
	if err := at.UnmarshalJSON(b); err != nil {
		return err
	}
	if *t = 0; !at.IsZero() {
		*t = Time(at.UnixNano())
	}
	return nil
}

// Directories of the store.
const (
	Cluster = "0" // members and cluster version
	Keys    = "1" // the keys of clients
	Users   = "2" // users and roles
)

const (
	window  = 1000 // events in the history
	version = 2    // of the format
)

// New returns a store without data at an index.
func New(index uint64) *Store {
	s := &Store{Root: newDir("/"), CurrentIndex: index, Stats: map[string]uint64{},
		CurrentVersion: version, Copy: true}
	// etcd continues to write to the ring buffer, so it must have its full length.
	q := &s.WatcherHub.EventHistory.Queue
	q.Events, q.Capacity = make([]*Event, window), window
	s.Root.Dir(Cluster)
	s.Root.Dir(Keys)
	return s
}

// Parse reads a store.
func Parse(b []byte) (*Store, error) {
	s := &Store{}
	if err := json.Unmarshal(b, s); err != nil {
		return nil, fmt.Errorf("v2store: %w", err)
	}
	if s.Root == nil || s.CurrentVersion != version {
		return nil, fmt.Errorf("v2store: a store of version %d is not known", s.CurrentVersion)
	}
	if q := &s.WatcherHub.EventHistory.Queue; !s.Root.whole() || q.Front < 0 ||
		q.Front > len(q.Events) || q.Size < 0 || q.Size > len(q.Events) {
		return nil, errors.New("v2store: the store is damaged")
	}
	return s, nil
}

// whole reports whether all nodes below a directory are there.
func (n *Node) whole() bool {
	for _, c := range n.Children {
		if c == nil || !c.whole() {
			return false
		}
	}
	return true
}

// ErrTooDeep comes from the limit of JSON in Go, which is 10000 levels. A node takes two.
var ErrTooDeep = errors.New("an etcd cannot read a v2 key of about 5000 levels: delete it")

// Encode returns the JSON of the store, or ErrTooDeep.
func (s *Store) Encode() ([]byte, error) {
	b, err := json.Marshal(s)
	if err != nil {
		return nil, ErrTooDeep // each single value of these types can be encoded
	}
	return b, nil
}

// Events returns the events of the history, the oldest first.
func (s *Store) Events() (out []*Event) {
	q := &s.WatcherHub.EventHistory.Queue
	for i := range q.Size {
		if e := q.Events[(q.Front+i)%len(q.Events)]; e != nil && e.Node != nil {
			out = append(out, e)
		}
	}
	return out
}

func newDir(path string) *Node { return &Node{Path: path, Children: map[string]*Node{}} }

// Dir returns a directory, and makes it if it does not exist.
func (n *Node) Dir(name string) *Node {
	c := n.Children[name]
	if c == nil {
		c = newDir(n.path(name))
		n.Children[name] = c
	}
	return c
}

// Set makes a key.
func (n *Node) Set(name, value string) {
	n.Children[name] = &Node{Path: n.path(name), Value: value}
}

// Make returns the node at a path below a directory, and makes it and missing directories.
func (n *Node) Make(path string, dir bool) *Node {
	names := strings.Split(strings.Trim(path, "/"), "/")
	last := len(names) - 1
	for _, name := range names[:last] {
		n = n.Dir(name)
	}
	if dir {
		return n.Dir(names[last])
	}
	n.Set(names[last], "")
	return n.Children[names[last]]
}

// Find returns the node with these names, or nil.
func (n *Node) Find(names ...string) *Node {
	for _, name := range names {
		if n == nil {
			return nil
		}
		n = n.Children[name]
	}
	return n
}

func (n *Node) path(name string) string {
	if n.Path == "/" {
		return n.Path + name
	}
	return n.Path + "/" + name
}
