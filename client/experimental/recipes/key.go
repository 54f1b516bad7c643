// Package recipe has barriers, queues and a lock for readers and writers, with the same keys as
// etcd's clients.
//
// The methods without a context end with the client. Those that may wait have a second form with a
// context.
package recipe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
)

var (
	// ErrKeyExists is returned by Barrier.Hold if somebody else holds the barrier.
	ErrKeyExists = errors.New("key already exists")
	// ErrWaitMismatch is not returned any more.
	ErrWaitMismatch = errors.New("unexpected wait result")
	// ErrTooManyClients is returned by DoubleBarrier.Enter if all places are taken.
	ErrTooManyClients = errors.New("too many clients")
	// ErrNoWatcher is returned if a watch has ended before the event came.
	ErrNoWatcher = errors.New("no watcher channel")
)

// RemoteKV is a key that this process has created.
type RemoteKV struct {
	c   *client.Client
	key string
	rev int64
	val string
}

// EphemeralKV is a RemoteKV that ends with a session.
type EphemeralKV struct{ RemoteKV }

// Key, Revision and Value return what the key was created with.
func (rk *RemoteKV) Key() string     { return rk.key }
func (rk *RemoteKV) Revision() int64 { return rk.rev }
func (rk *RemoteKV) Value() string   { return rk.val }

// Delete deletes the key.
func (rk *RemoteKV) Delete() error {
	_, err := rk.c.Delete(rk.c.Ctx(), rk.key)
	return err
}

// Put replaces the value.
func (rk *RemoteKV) Put(val string) error {
	_, err := rk.c.Put(rk.c.Ctx(), rk.key, val)
	return err
}

// create makes a key, or returns ErrKeyExists.
func create(
	ctx context.Context, c *client.Client, key, val string, lease client.LeaseID,
) (*RemoteKV, error) {
	resp, err := c.Txn(ctx).If(client.Compare(client.Version(key), "=", 0)).
		Then(client.OpPut(key, val, client.WithLease(lease))).Commit()
	if err != nil {
		return nil, err
	}
	if !resp.Succeeded {
		return nil, ErrKeyExists
	}
	return &RemoteKV{c, key, resp.Header.Revision, val}, nil
}

// createUnique makes a key with the present time at its end.
func createUnique(
	ctx context.Context, c *client.Client, prefix, val string, lease client.LeaseID,
) (*RemoteKV, error) {
	for {
		kv, err := create(ctx, c, uniqueKey(prefix), val, lease)
		if !errors.Is(err, ErrKeyExists) {
			return kv, err
		}
	}
}

func uniqueKey(prefix string) string { return fmt.Sprintf("%s/%d", prefix, time.Now().UnixNano()) }

// WaitEvents waits until a key has had events of these types in this order, from a revision on. It
// returns the last one.
func WaitEvents(
	c *client.Client, key string, rev int64, evs []mvccpb.Event_EventType,
) (*client.Event, error) {
	return wait(c.Ctx(), c, key, evs, client.WithRev(rev))
}

// WaitPrefixEvents is WaitEvents for the events of all keys with a prefix.
func WaitPrefixEvents(
	c *client.Client, prefix string, rev int64, evs []mvccpb.Event_EventType,
) (*client.Event, error) {
	return wait(c.Ctx(), c, prefix, evs, client.WithRev(rev), client.WithPrefix())
}

func wait(
	ctx context.Context, c *client.Client, key string, types []mvccpb.Event_EventType,
	opts ...client.OpOption,
) (*client.Event, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for resp := range c.Watch(ctx, key, opts...) {
		if err := resp.Err(); err != nil {
			return nil, err
		}
		for _, ev := range resp.Events {
			if ev.Type != types[0] {
				continue
			}
			if types = types[1:]; len(types) == 0 {
				return ev, nil
			}
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return nil, ErrNoWatcher
}

// waitGone waits until a key does not exist. If the history is compacted meanwhile, it looks again.
func waitGone(ctx context.Context, c *client.Client, key string) error {
	for {
		resp, err := c.Get(ctx, key)
		if err != nil || len(resp.Kvs) == 0 {
			return err
		}
		_, err = wait(ctx, c, key, []mvccpb.Event_EventType{mvccpb.Event_DELETE},
			client.WithRev(resp.Header.Revision+1))
		if !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
	}
}
