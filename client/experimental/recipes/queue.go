package recipe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
)

// Queue gives each item to one process, in the order in which the items were added. An item is lost
// if its process dies.
type Queue struct {
	c      *client.Client
	prefix string
}

// NewQueue returns the queue whose items are below keyPrefix.
func NewQueue(c *client.Client, keyPrefix string) *Queue { return &Queue{c, keyPrefix} }

// Enqueue adds an item.
func (q *Queue) Enqueue(val string) error {
	_, err := createUnique(q.c.Ctx(), q.c, q.prefix, val, client.NoLease)
	return err
}

// Dequeue takes the oldest item. It waits if there is none.
func (q *Queue) Dequeue() (string, error) { return q.DequeueContext(q.c.Ctx()) }

// DequeueContext is Dequeue, and ends with ctx. If it is deleting an item at that moment, it waits
// up to 5 s longer, and returns the item.
func (q *Queue) DequeueContext(ctx context.Context) (string, error) {
	return take(ctx, q.c, q.prefix+"/", client.WithFirstRev())
}

// PriorityQueue is a queue whose items have priorities. The lowest number comes first.
type PriorityQueue struct {
	c   *client.Client
	key string
}

// NewPriorityQueue returns the queue whose items are below key.
func NewPriorityQueue(c *client.Client, key string) *PriorityQueue {
	return &PriorityQueue{c, key}
}

// Enqueue adds an item.
//
// The items of a priority are numbered. A number must not be used again, even if its item was taken
// meanwhile. So each item also writes a key that all items of the priority share.
func (q *PriorityQueue) Enqueue(val string, pr uint16) error {
	ctx := q.c.Ctx()
	prefix := fmt.Sprintf("%s/%05d", q.key, pr)
	shared := "__" + prefix
	for {
		last, err := q.c.Get(ctx, prefix+"/", client.WithLastKey()...)
		if err != nil {
			return err
		}
		next := uint64(0)
		if len(last.Kvs) > 0 {
			n, err := strconv.ParseUint(path.Base(string(last.Kvs[0].Key)), 10, 64)
			if err != nil {
				return fmt.Errorf("recipe: %q is not an item of the queue", last.Kvs[0].Key)
			}
			next = n + 1
		}
		item := fmt.Sprintf("%s/%016d", prefix, next)
		resp, err := q.c.Txn(ctx).
			If(client.Compare(client.ModRevision(shared), "<", last.Header.Revision+1)).
			Then(client.OpPut(shared, ""), client.OpPut(item, val)).
			Commit()
		if err != nil || resp.Succeeded {
			return err
		}
	}
}

// Dequeue takes the first item of the lowest priority. It waits if there is none.
func (q *PriorityQueue) Dequeue() (string, error) { return q.DequeueContext(q.c.Ctx()) }

// DequeueContext is Dequeue, and ends with ctx. If it is deleting an item at that moment, it waits
// up to 5 s longer, and returns the item.
func (q *PriorityQueue) DequeueContext(ctx context.Context) (string, error) {
	return take(ctx, q.c, q.key+"/", client.WithFirstKey())
}

// take deletes the first item, in the order of the options, and returns its value. Other processes
// may be faster, so it tries again until it has one.
func take(
	ctx context.Context, c *client.Client, prefix string, first []client.OpOption,
) (string, error) {
	for {
		resp, err := c.Get(ctx, prefix, first...)
		if err != nil {
			return "", err
		}
		if len(resp.Kvs) == 0 {
			_, err := wait(ctx, c, prefix, []mvccpb.Event_EventType{mvccpb.Event_PUT},
				client.WithRev(resp.Header.Revision+1), client.WithPrefix())
			if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
				return "", err
			}
			continue
		}
		item := resp.Kvs[0]
		taken, err := deleteItem(ctx, c, item)
		if err != nil {
			return "", err
		}
		if taken {
			return string(item.Value), nil
		}
	}
}

// deleteItem reports whether this process has deleted the item. It waits for the response after the
// end of ctx, too: the item would be lost if the caller went away with an error.
func deleteItem(ctx context.Context, c *client.Client, item *mvccpb.KeyValue) (bool, error) {
	late, cancel := outlast(ctx)
	defer cancel()
	key := string(item.Key)
	resp, err := c.Txn(late).If(client.Compare(client.ModRevision(key), "=", item.ModRevision)).
		Then(client.OpDelete(key)).Commit()
	if err != nil {
		return false, cmp.Or(ctx.Err(), err)
	}
	return resp.Succeeded, nil
}
