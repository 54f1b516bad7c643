package virtual_test

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

// goClient is etcd's Go client or cairn's.
type goClient interface {
	workload.Client
	grant(ctx context.Context, ttl time.Duration) (id int64, err error)
	renew(ctx context.Context, id int64) error
	// keepAlive returns when the client gives the lease up.
	keepAlive(ctx context.Context, id int64, renewed func())
	// watchBriefly opens a new watch stream, and waits for an event of its own.
	watchBriefly(ctx context.Context) error
	// holdLock calls work while it has the lock. It reports whether the library promises that
	// nobody else had the lock meanwhile.
	holdLock(ctx context.Context, work func(valid context.Context)) bool
	// kv has the retries of the library.
	kv() pb.KVClient
	close()
}

const lockName = "lock"

var errNoEvents = errors.New("a watch without options has got a response without events")

var errWatchEnded = errors.New("the watch has ended without its event")

func (p *person) connect(n *counter) (goClient, error) {
	if p.library == cairnGo {
		k, err := p.run.c.NewCairn(client.Config{Endpoints: p.endpoints(), Context: p.run.ctx})
		return cairnClient{workload.Cairn(k), k}, err
	}
	k, err := p.run.c.NewEtcd(clientv3.Config{Endpoints: p.endpoints(), Context: p.run.ctx,
		DialOptions: n.interceptors()})
	return etcdClient{workload.Etcd(k), k}, err
}

// interceptors run below the retries of the client, so they see each attempt.
func (n *counter) interceptors() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, q, r any,
			c *grpc.ClientConn, call grpc.UnaryInvoker, o ...grpc.CallOption) error {
			n.attempts.Add(1)
			err := call(ctx, method, q, r, c, o...)
			if err == nil && method == pb.Auth_Authenticate_FullMethodName {
				n.logins.Add(1)
			}
			return err
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc,
			c *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			n.attempts.Add(1)
			return open(ctx, d, c, method, o...)
		}),
	}
}

// ownStream returns a new key, and a context whose watches share their stream with no others.
func ownStream(ctx context.Context) (context.Context, string) {
	key := "brief/" + strconv.Itoa(rand.Int())
	return metadata.AppendToOutgoingContext(ctx, "stream", key), key
}

type etcdClient struct {
	workload.Client
	k *clientv3.Client
}

func (e etcdClient) close() { _ = e.k.Close() }

func (e etcdClient) kv() pb.KVClient { return clientv3.RetryKVClient(e.k) }

// Watch fails at a response without events, as a program that reads the first event does.
func (e etcdClient) Watch(ctx context.Context, prefix string, from int64,
	got func(*mvccpb.Event)) error {
	for r := range e.k.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
		if len(r.Events) == 0 {
			return cmp.Or(r.Err(), errNoEvents)
		}
		for _, event := range r.Events {
			got(event)
		}
	}
	return ctx.Err()
}

func (e etcdClient) grant(ctx context.Context, ttl time.Duration) (int64, error) {
	r, err := e.k.Grant(ctx, int64(ttl.Seconds()))
	if err != nil {
		return 0, err
	}
	return int64(r.ID), nil
}

func (e etcdClient) renew(ctx context.Context, id int64) error {
	_, err := e.k.KeepAliveOnce(ctx, clientv3.LeaseID(id))
	return err
}

func (e etcdClient) keepAlive(ctx context.Context, id int64, renewed func()) {
	responses, _ := e.k.KeepAlive(ctx, clientv3.LeaseID(id)) // an error closes the channel
	for range responses {
		renewed()
	}
}

func (e etcdClient) watchBriefly(ctx context.Context) error {
	stream, key := ownStream(ctx)
	put, err := e.k.Put(ctx, key, "")
	if err != nil {
		return err
	}
	r := <-e.k.Watch(stream, key, clientv3.WithRev(put.Header.Revision))
	if len(r.Events) == 0 {
		return errors.Join(errWatchEnded, r.Err(), ctx.Err())
	}
	return nil
}

// holdLock asks afterwards: etcd's session tells of a lost lease only when it is too late.
func (e etcdClient) holdLock(ctx context.Context, work func(context.Context)) bool {
	id, err := e.grant(ctx, leaseTTL)
	if err != nil {
		return false
	}
	s, err := concurrency.NewSession(e.k, concurrency.WithLease(clientv3.LeaseID(id)),
		concurrency.WithTTL(int(leaseTTL.Seconds())), concurrency.WithContext(ctx))
	if err != nil {
		return false
	}
	defer func() { _ = s.Close() }() // the lease expires otherwise
	m := concurrency.NewMutex(s, lockName)
	if m.Lock(ctx) != nil {
		return false
	}
	work(ctx)
	// A txn without operations is serializable, also in etcd, so an isolated member confirms it.
	r, err := e.k.Txn(ctx).If(m.IsOwner()).Then(clientv3.OpGet(m.Key())).Commit()
	return err == nil && r.Succeeded
}

type cairnClient struct {
	workload.Client
	k *client.Client
}

func (c cairnClient) close() { _ = c.k.Close() }

func (c cairnClient) kv() pb.KVClient { return client.RetryKVClient(c.k) }

// Watch fails at a response without events, as a program that reads the first event does.
func (c cairnClient) Watch(ctx context.Context, prefix string, from int64,
	got func(*mvccpb.Event)) error {
	for r := range c.k.Watch(ctx, prefix, client.WithPrefix(), client.WithRev(from)) {
		if len(r.Events) == 0 {
			return cmp.Or(r.Err(), errNoEvents)
		}
		for _, event := range r.Events {
			got(event)
		}
	}
	return ctx.Err()
}

func (c cairnClient) grant(ctx context.Context, ttl time.Duration) (int64, error) {
	r, err := c.k.Grant(ctx, int64(ttl.Seconds()))
	if err != nil {
		return 0, err
	}
	return int64(r.ID), nil
}

func (c cairnClient) renew(ctx context.Context, id int64) error {
	_, err := c.k.KeepAliveOnce(ctx, client.LeaseID(id))
	return err
}

func (c cairnClient) keepAlive(ctx context.Context, id int64, renewed func()) {
	responses, _ := c.k.KeepAlive(ctx, client.LeaseID(id)) // an error closes the channel
	for range responses {
		renewed()
	}
}

func (c cairnClient) watchBriefly(ctx context.Context) error {
	stream, key := ownStream(ctx)
	put, err := c.k.Put(ctx, key, "")
	if err != nil {
		return err
	}
	r := <-c.k.Watch(stream, key, client.WithRev(put.Header.Revision))
	if len(r.Events) == 0 {
		return errors.Join(errWatchEnded, r.Err(), ctx.Err())
	}
	return nil
}

func (c cairnClient) holdLock(ctx context.Context, work func(context.Context)) bool {
	held, err := lock.Lock{Client: c.k, Name: lockName, TTL: leaseTTL}.Acquire(ctx)
	if err != nil {
		return false
	}
	defer context.AfterFunc(ctx, func() { _ = held.Release() })()
	work(held.Context())
	_ = held.Release() // the lease expires otherwise
	return true
}

// plainClient retries nothing, but it logs in again when a member does not know its token.
type plainClient struct {
	workload.Client // it has no List and no Watch
	kv              pb.KVClient
	auth            pb.AuthClient // nil without passwords
	token           *atomic.Value
}

func (r *run) newPlain(endpoint string) plainClient {
	conn := r.c.Conn(endpoint)
	k := plainClient{kv: pb.NewKVClient(conn), token: new(atomic.Value)}
	if r.Passwords {
		k.auth = pb.NewAuthClient(conn)
		_ = k.logIn(r.ctx) // each call tries again
	}
	return k
}

func (k plainClient) logIn(ctx context.Context) error {
	r, err := k.auth.Authenticate(ctx,
		&pb.AuthenticateRequest{Name: virtual.User, Password: virtual.Password})
	if err == nil {
		k.token.Store(r.Token)
	}
	return err
}

func (k plainClient) call(ctx context.Context, f func(context.Context) error) error {
	send := func() error {
		token, _ := k.token.Load().(string)
		return f(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token))
	}
	if k.auth == nil {
		return f(ctx)
	}
	err := send()
	if e := rpctypes.Error(err); e != rpctypes.ErrInvalidAuthToken && e != rpctypes.ErrUserEmpty {
		return err
	}
	if err := k.logIn(ctx); err != nil {
		return err
	}
	return send()
}

func (k plainClient) Do(ctx context.Context, o *workload.Op) error {
	return k.call(ctx, func(ctx context.Context) error {
		if o.Kind == workload.Put {
			r, err := k.kv.Put(ctx, &pb.PutRequest{Key: []byte(o.Key), Value: []byte(o.Value)})
			o.Rev = r.GetHeader().GetRevision()
			return err
		}
		r, err := k.kv.Range(ctx, &pb.RangeRequest{Key: []byte(o.Key)})
		if o.Rev = r.GetHeader().GetRevision(); len(r.GetKvs()) > 0 {
			o.Seen, o.Mod = string(r.Kvs[0].Value), r.Kvs[0].ModRevision
		}
		return err
	})
}
