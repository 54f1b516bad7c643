package client

import (
	"context"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/client/internal/ttl"
	"github.com/cairn-kv/cairn/internal/wire/v2client"
)

// PrevExistType is a condition for a key.
type PrevExistType string

const (
	PrevIgnore  = PrevExistType("")
	PrevExist   = PrevExistType("true")
	PrevNoExist = PrevExistType("false")
)

// Node is a key, or a directory with its content.
type Node struct {
	Key           string     `json:"key"`
	Dir           bool       `json:"dir,omitempty"`
	Value         string     `json:"value"`
	Nodes         Nodes      `json:"nodes"`
	CreatedIndex  uint64     `json:"createdIndex"`
	ModifiedIndex uint64     `json:"modifiedIndex"`
	Expiration    *time.Time `json:"expiration,omitempty"`
	TTL           int64      `json:"ttl,omitempty"` // in seconds
}

func (n *Node) String() string {
	return fmt.Sprintf("{Key: %s, CreatedIndex: %d, ModifiedIndex: %d, TTL: %d}", n.Key,
		n.CreatedIndex, n.ModifiedIndex, n.TTL)
}

// TTLDuration returns the TTL.
func (n *Node) TTLDuration() time.Duration { return time.Duration(n.TTL) * time.Second }

// Nodes can be sorted by their keys.
type Nodes []*Node

func (ns Nodes) Len() int           { return len(ns) }
func (ns Nodes) Less(i, j int) bool { return ns[i].Key < ns[j].Key }
func (ns Nodes) Swap(i, j int)      { ns[i], ns[j] = ns[j], ns[i] }

// Response is the result of a request, or a change that a Watcher has seen.
type Response struct {
	Action    string `json:"action"`
	Node      *Node  `json:"node"`
	PrevNode  *Node  `json:"prevNode"`
	Index     uint64 `json:"-"` // of the key space at the time of the response
	ClusterID string `json:"-"`
}

// SetOptions has the options of Set. A condition with its zero value does not apply.
type SetOptions struct {
	PrevValue        string
	PrevIndex        uint64
	PrevExist        PrevExistType
	TTL              time.Duration // in whole seconds
	Refresh          bool          // keep the value and change only the TTL
	Dir              bool          // create a directory, which has no value
	NoValueOnSuccess bool
}

// GetOptions has the options of Get.
type GetOptions struct {
	Recursive bool
	Sort      bool
	Quorum    bool // linearizable
}

// DeleteOptions has the options of Delete.
type DeleteOptions struct {
	PrevValue string
	PrevIndex uint64
	Recursive bool // allow a directory with content
	Dir       bool // allow an empty directory
}

// CreateInOrderOptions has the options of CreateInOrder.
type CreateInOrderOptions struct {
	TTL time.Duration // in whole seconds
}

// WatcherOptions has the options of a Watcher.
type WatcherOptions struct {
	// AfterIndex is the index after which changes are reported. 0 means all changes from now on.
	AfterIndex uint64
	Recursive  bool // also changes below the key
}

// Watcher waits for changes. Only one goroutine may use it.
type Watcher interface {
	Next(ctx context.Context) (*Response, error)
}

// KeysAPI reads and writes keys. All options may be nil.
type KeysAPI interface {
	Get(ctx context.Context, key string, opts *GetOptions) (*Response, error)
	Set(ctx context.Context, key, value string, opts *SetOptions) (*Response, error)
	Delete(ctx context.Context, key string, opts *DeleteOptions) (*Response, error)
	// Create is Set for a key that must not exist, and Update for one that must.
	Create(ctx context.Context, key, value string) (*Response, error)
	// CreateInOrder creates a key whose name the server chooses. It sorts after the earlier ones.
	CreateInOrder(ctx context.Context, dir, value string, opts *CreateInOrderOptions) (*Response,
		error)
	Update(ctx context.Context, key, value string) (*Response, error)
	Watcher(key string, opts *WatcherOptions) Watcher
}

type keys struct{ c *v2client.Client }

// NewKeysAPI returns the KeysAPI of a client.
func NewKeysAPI(c Client) KeysAPI { return keys{c.inner()} }

// NewKeysAPIWithPrefix returns a KeysAPI for keys at another URL path than /v2/keys.
func NewKeysAPIWithPrefix(c Client, p string) KeysAPI { return keys{c.inner().Below(p)} }

func (k keys) Get(ctx context.Context, key string, o *GetOptions) (*Response, error) {
	var opts v2client.GetOptions
	if o != nil {
		opts = v2client.GetOptions{Recursive: o.Recursive, Sorted: o.Sort, Quorum: o.Quorum}
	}
	return response(k.c.Get(ctx, key, opts))
}

func (k keys) Set(ctx context.Context, key, value string, o *SetOptions) (*Response, error) {
	if o == nil {
		o = &SetOptions{}
	}
	return response(k.c.Set(ctx, key, value, v2client.SetOptions{
		PrevValue: o.PrevValue, PrevIndex: o.PrevIndex, PrevExist: v2client.Existence(o.PrevExist),
		TTLSeconds: uint64(ttl.Seconds(o.TTL)), Refresh: o.Refresh, Dir: o.Dir,
		NoValueOnSuccess: o.NoValueOnSuccess,
	}))
}

func (k keys) Create(ctx context.Context, key, value string) (*Response, error) {
	return k.Set(ctx, key, value, &SetOptions{PrevExist: PrevNoExist})
}

func (k keys) Update(ctx context.Context, key, value string) (*Response, error) {
	return k.Set(ctx, key, value, &SetOptions{PrevExist: PrevExist})
}

func (k keys) CreateInOrder(
	ctx context.Context, dir, value string, o *CreateInOrderOptions,
) (*Response, error) {
	var life time.Duration
	if o != nil {
		life = o.TTL
	}
	return response(k.c.CreateInOrder(ctx, dir, value, uint64(ttl.Seconds(life))))
}

func (k keys) Delete(ctx context.Context, key string, o *DeleteOptions) (*Response, error) {
	var opts v2client.DeleteOptions
	if o != nil {
		opts = v2client.DeleteOptions{PrevValue: o.PrevValue, PrevIndex: o.PrevIndex, Dir: o.Dir,
			Recursive: o.Recursive}
	}
	return response(k.c.Delete(ctx, key, opts))
}

func (k keys) Watcher(key string, o *WatcherOptions) Watcher {
	var opts v2client.WatchOptions
	if o != nil {
		opts = v2client.WatchOptions{AfterIndex: o.AfterIndex, Recursive: o.Recursive}
	}
	return watcher{k.c.Watch(key, opts)}
}

type watcher struct{ w *v2client.Watcher }

func (w watcher) Next(ctx context.Context) (*Response, error) { return response(w.w.Next(ctx)) }

func response(r *v2client.Result, err error) (*Response, error) {
	if err != nil {
		return nil, plain(err)
	}
	out := &Response{Action: r.Action, Node: node(r.Node), PrevNode: node(r.PrevNode),
		Index: r.Index, ClusterID: r.Cluster}
	if out.Node != nil && out.Node.Key == "" && !out.Node.Dir { // NoValueOnSuccess
		out.Node = nil
	}
	return out, nil
}

func node(n *v2client.Node) *Node {
	if n == nil {
		return nil
	}
	out := &Node{Key: n.Key, Dir: n.Dir, Value: n.Value, CreatedIndex: n.CreatedIndex,
		ModifiedIndex: n.ModifiedIndex, Expiration: n.Expiration, TTL: n.TTL}
	for _, child := range n.Nodes {
		out.Nodes = append(out.Nodes, node(child))
	}
	return out
}
