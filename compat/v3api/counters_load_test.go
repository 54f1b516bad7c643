package v3api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// countedClient makes random calls below a prefix of its own. So their results do not depend on
// the order in which a cluster takes the calls of several clients.
type countedClient struct {
	*clientv3.Client
	rnd    *rand.Rand
	prefix string
	lease  clientv3.LeaseID
}

func (c *countedClient) key() string { return fmt.Sprint(c.prefix, c.rnd.IntN(12)) }

func (c *countedClient) op(depth int) clientv3.Op {
	if depth > 0 && c.rnd.IntN(4) < depth {
		var compares []clientv3.Cmp
		for range c.rnd.IntN(3) {
			compares = append(compares, clientv3.Compare(clientv3.Version(c.key()), "<", 1))
		}
		var branches [2][]clientv3.Op
		for range c.rnd.IntN(5) {
			i := c.rnd.IntN(2)
			branches[i] = append(branches[i], c.op(depth-1))
		}
		return clientv3.OpTxn(compares, branches[0], branches[1])
	}
	key := c.key()
	all := []clientv3.Op{
		clientv3.OpGet(key),
		clientv3.OpGet(key),
		clientv3.OpGet(c.prefix, clientv3.WithPrefix()),
		clientv3.OpGet(key, clientv3.WithRev(1<<40)),
		clientv3.OpPut(key, "value"),
		clientv3.OpPut(key, "v", clientv3.WithPrevKV()),
		clientv3.OpPut(key, "v", clientv3.WithLease(c.lease)),
		clientv3.OpPut(key, "v", clientv3.WithLease(c.lease), clientv3.WithPrevKV()),
		clientv3.OpPut(key, "v", clientv3.WithLease(1)),
		clientv3.OpPut(key, "", clientv3.WithIgnoreValue()),
		clientv3.OpDelete(key),
		clientv3.OpDelete(key, clientv3.WithPrefix(), clientv3.WithPrevKV()),
	}
	return all[c.rnd.IntN(len(all))]
}

// round makes the calls of the life of one lease. Some of them are refused.
func (c *countedClient) round(ctx context.Context) error {
	granted, err := c.Grant(ctx, 3600)
	if err != nil {
		return err
	}
	c.lease = granted.ID
	for range 40 {
		_, err := c.Do(ctx, c.op(2))
		switch err {
		case nil, rpctypes.ErrFutureRev, rpctypes.ErrLeaseNotFound, rpctypes.ErrKeyNotFound,
			rpctypes.ErrDuplicateKey:
		default:
			return err
		}
	}
	renewal := c.renew(ctx)
	_, revocation := c.Revoke(ctx, c.lease)
	_, role := c.RoleAdd(ctx, fmt.Sprint(c.prefix, c.rnd.Int()))
	return errors.Join(renewal, revocation, role)
}

// renew waits for the end of its stream. KeepAliveOnce both closes and cancels it, so that chance
// decides the status of the call.
func (c *countedClient) renew(ctx context.Context) error {
	stream, err := pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	request := &pb.LeaseKeepAliveRequest{ID: int64(c.lease)}
	err = errors.Join(stream.Send(request), stream.CloseSend())
	for err == nil {
		_, err = stream.Recv()
	}
	if err == io.EOF {
		return nil
	}
	return err
}
