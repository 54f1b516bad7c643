// Package undo plans the writes that bring back earlier keys, for the command line and for the
// console. A Plan knows a Source of the past, the Cluster of the present and the user's Choice. A
// RunFinder finds the changes that may be one mistake. The package uses only the public API, so it
// has the permissions of its caller, and works with an etcd. It prints nothing.
package undo

import (
	"context"
	"errors"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// Cluster is the present.
type Cluster struct {
	Client     *client.Client // only its KV is used
	LeaseAlive func(ctx context.Context, id int64) (bool, error)
	Access     *inspectpb.AccessAnswer // nil if the server does not tell
}

// ErrIncomplete says that a source lacks some of the changes after its moment.
var ErrIncomplete = errors.New("a part of the history is missing")

// Source is the past at one moment.
type Source interface {
	// Keys returns the keys of the moment.
	Keys(context.Context, Range) bulk.KeyStream
	// Changes calls a function for the changes after the moment. It may repeat some, and add
	// others. If some are gone, it gives the rest, and its error wraps ErrIncomplete.
	Changes(context.Context, Range, func(Change) error) error
	// Restarted is false only if the API servers of Kubernetes are the processes of the moment.
	Restarted(context.Context, kube.Root) bool
	// LooksForeign reports whether the source seems to be the past of another store.
	LooksForeign() bool
	// Flags returns the moment of an object, and the flags with which a command reads the source.
	Flags(kube.Key) (revision int64, flags string)
}

// Change is one change of one key.
type Change struct {
	Revision int64
	Time     time.Time // zero if it is not known
	User     string
	Kv       *client.KeyValue
	Previous *client.KeyValue // nil if the key was new
	Deleted  bool
	Mark     *Mark // nil if the sender has set none, or if the source does not know it
}

// changesNothing reports whether a put has written the value and the lease that the key had.
func (c Change) changesNothing() bool {
	return !c.Deleted && difference{old: c.Previous, now: c.Kv}.isEmpty()
}

// Revisions is a set of revisions.
type Revisions = bulk.Revisions

// ParseRevisions reads a text such as "5-9,12".
func ParseRevisions(text string) (Revisions, error) { return bulk.ParseRevisions(text) }

// Range is some keys.
type Range struct {
	Prefix string
	Exact  bool                  // the prefix is one key
	Match  func(key string) bool // nil selects all keys of the prefix
}

func (r Range) has(key []byte) bool { return r.Match == nil || r.Match(string(key)) }

func (r Range) get(o ...client.OpOption) client.Op {
	if !r.Exact {
		o = append(o, client.WithPrefix())
	}
	return client.OpGet(r.Prefix, o...)
}

// Read returns the keys from a cluster.
func (r Range) Read(ctx context.Context, c *client.Client, o ...client.OpOption) bulk.KeyStream {
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		selected := func(kv *client.KeyValue) error {
			if kv == nil || !r.has(kv.Key) {
				return nil
			}
			return each(kv)
		}
		if !r.Exact {
			return bulk.EachKey(c.Prefix(ctx, r.Prefix, o...), selected)
		}
		kv, err := GetOne(ctx, c, r.Prefix, o...)
		if err != nil {
			return err
		}
		return selected(kv)
	})
}

// GetOne returns nil for a key that does not exist.
func GetOne(
	ctx context.Context, c *client.Client, key string, o ...client.OpOption,
) (*client.KeyValue, error) {
	resp, err := c.Do(ctx, client.OpGet(key, o...))
	if err != nil || len(resp.Get().Kvs) == 0 {
		return nil, err
	}
	return resp.Get().Kvs[0], nil
}
