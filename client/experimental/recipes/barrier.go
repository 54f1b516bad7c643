package recipe

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
)

// Barrier makes processes wait until one process releases them.
type Barrier struct {
	c   *client.Client
	key string
}

// NewBarrier returns the barrier with this key.
func NewBarrier(c *client.Client, key string) *Barrier { return &Barrier{c, key} }

// Hold closes the barrier. It stays closed until Release, also if this process dies.
func (b *Barrier) Hold() error {
	_, err := create(b.c.Ctx(), b.c, b.key, "", client.NoLease)
	return err
}

// Release opens the barrier.
func (b *Barrier) Release() error {
	_, err := b.c.Delete(b.c.Ctx(), b.key)
	return err
}

// Wait waits until the barrier is open.
func (b *Barrier) Wait() error { return b.WaitContext(b.c.Ctx()) }

// WaitContext is Wait, and ends with ctx.
func (b *Barrier) WaitContext(ctx context.Context) error { return waitGone(ctx, b.c, b.key) }

// DoubleBarrier lets a number of processes begin together and end together.
type DoubleBarrier struct {
	s     *concurrency.Session
	key   string
	count int

	mine   *RemoteKV // nil before the first Enter has succeeded
	opened int64     // the revision that has let this process pass
}

// NewDoubleBarrier returns the barrier with this key for count processes. Each process has its own
// session.
func NewDoubleBarrier(s *concurrency.Session, key string, count int) *DoubleBarrier {
	return &DoubleBarrier{s: s, key: key, count: count}
}

func (b *DoubleBarrier) ready() string { return b.key + "/ready" }

// waiters returns the processes in the barrier, in the order in which they have entered. It leaves
// out those that have entered after the revision upTo, unless that is 0.
func (b *DoubleBarrier) waiters(ctx context.Context, upTo int64) (*client.GetResponse, error) {
	return b.s.Client().Get(ctx, b.key+"/waiters/", client.WithPrefix(), client.WithKeysOnly(),
		client.WithSort(client.SortByCreateRevision, client.SortAscend),
		client.WithMaxCreateRev(upTo))
}

// Enter waits until all processes have entered. It fails with concurrency.ErrSessionExpired if the
// session or its key is lost meanwhile.
func (b *DoubleBarrier) Enter() error { return b.EnterContext(b.s.Ctx()) }

// EnterContext is Enter. If ctx ends first, the process has not entered.
func (b *DoubleBarrier) EnterContext(ctx context.Context) error {
	if in, err := b.waiters(ctx, 0); err != nil {
		return waitError(ctx, b.s, err)
	} else if len(in.Kvs) >= b.count {
		return ErrTooManyClients
	}
	var opened int64
	turn := func(ctx context.Context, mine *RemoteKV) (err error) {
		opened, err = b.await(ctx, mine)
		return err
	}
	mine, err := waitWithKey(ctx, b.s, b.key+"/waiters", turn)
	if err == nil {
		b.mine, b.opened = mine, opened
	}
	return err
}

// await waits for the others. The last one that fits tells them, at the revision opened.
func (b *DoubleBarrier) await(ctx context.Context, mine *RemoteKV) (opened int64, _ error) {
	in, err := b.waiters(ctx, 0)
	if err != nil {
		return 0, err
	}
	if len(in.Kvs) >= b.count {
		switch last := in.Kvs[b.count-1].CreateRevision; {
		case mine.rev > last:
			return 0, ErrTooManyClients
		case mine.rev == last:
			resp, err := mine.c.Put(ctx, b.ready(), "")
			if err != nil {
				return 0, err
			}
			return resp.Header.Revision, nil
		}
	}
	return b.awaitReady(ctx, mine.rev)
}

// awaitReady returns the revision of a put of the key ready after the revision entered. An older
// put belongs to an earlier round, whose last process has died before it could delete the key.
func (b *DoubleBarrier) awaitReady(ctx context.Context, entered int64) (int64, error) {
	for known := entered; ; {
		put, err := wait(ctx, b.s.Client(), b.ready(), []mvccpb.Event_EventType{mvccpb.Event_PUT},
			client.WithRev(known+1))
		if err == nil {
			return put.Kv.ModRevision, nil
		}
		if !errors.Is(err, rpctypes.ErrCompacted) {
			return 0, err
		}
		resp, err := b.s.Client().Get(ctx, b.ready())
		if err != nil {
			return 0, err
		}
		if len(resp.Kvs) > 0 && resp.Kvs[0].ModRevision > entered {
			return resp.Kvs[0].ModRevision, nil
		}
		known = resp.Header.Revision
	}
}

// Leave waits until all processes want to leave.
func (b *DoubleBarrier) Leave() error { return b.LeaveContext(b.s.Ctx()) }

// LeaveContext is Leave, and ends with ctx. After an error, call it again.
func (b *DoubleBarrier) LeaveContext(ctx context.Context) error {
	if err := b.leave(ctx); err != nil {
		return waitError(ctx, b.s, err)
	}
	return nil
}

// leave lets the process that entered first stay until all others have left. It waits for the one
// that entered last, and the others wait for it. Nobody waits for a process of the next round.
func (b *DoubleBarrier) leave(ctx context.Context) error {
	c := b.s.Client()
	for {
		in, err := b.waiters(ctx, b.opened)
		if err != nil || len(in.Kvs) == 0 {
			return err
		}
		first, last := string(in.Kvs[0].Key), string(in.Kvs[len(in.Kvs)-1].Key)
		other := first
		if b.mine != nil && first == b.mine.key {
			if first == last {
				_, err := c.Txn(ctx).Then(client.OpDelete(b.ready()),
					client.OpDelete(first)).Commit()
				return err
			}
			other = last
		} else if b.mine != nil {
			if _, err := c.Delete(ctx, b.mine.key); err != nil {
				return err
			}
		}
		if err := waitGone(ctx, c, other); err != nil {
			return err
		}
	}
}
