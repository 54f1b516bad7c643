package follow

import (
	"context"
	"errors"
	"iter"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// ErrReconnected may end a watch of a Source that has lost its connection, and has a new one.
var ErrReconnected = errors.New("the watch has a new connection")

// Source makes the calls of a Follower. Package client implements it.
type Source interface {
	// Count reads no values.
	Count(ctx context.Context, q Query) (Count, error)
	// List reads the keys in their order, page by page.
	List(ctx context.Context, q Query) iter.Seq2[*mvccpb.KeyValue, error]
	// Watch gives the changes after a position. Its last response has an error.
	Watch(ctx context.Context, r Range, after Position) iter.Seq[Response]
}

// Query names the keys of a range at a revision.
type Query struct {
	Range
	Revision     int64 // 0 for the current one
	Serializable bool
	WrittenAfter int64 // if it is not 0, Count also looks for a key with a higher ModRevision
}

// Count is the answer to Source.Count.
type Count struct {
	Keys    int64
	Written bool     // see Query.WrittenAfter
	Now     Position // of the cluster, whatever revision was read
	Forks   []Fork   // of the history of Now
}

// Response is one step of a watch.
type Response struct {
	Events   []*mvccpb.Event // whole revisions
	Revision int64           // without events: the watch has given all up to this one
	Err      error
	Restored bool // Err is rpctypes.ErrCompacted because the cluster has another history
}
