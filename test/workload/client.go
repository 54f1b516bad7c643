package workload

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
)

// Client is what the load needs of a client library.
type Client interface {
	// Do makes the call that op describes, and writes the result into op.
	Do(ctx context.Context, op *Op) error
	// List reads all keys with a prefix at one revision.
	List(ctx context.Context, prefix string) (kvs []*mvccpb.KeyValue, rev int64, err error)
	// Watch calls got for each event of the keys with a prefix, until ctx or the watch ends.
	Watch(ctx context.Context, prefix string, from int64, got func(*mvccpb.Event)) error
}

// answer writes a response into the operation.
func (o *Op) answer(h *pb.ResponseHeader, found []*mvccpb.KeyValue) {
	if o.Rev = h.Revision; len(found) > 0 {
		o.Seen, o.Mod = string(found[0].Value), found[0].ModRevision
	}
}

// answerSwap writes the response to a Swap into the operation.
func (o *Op) answerSwap(r *pb.TxnResponse) {
	o.Swapped = r.Succeeded
	o.answer(r.Header, r.Responses[0].GetResponseRange().GetKvs())
}

// Etcd adapts etcd's client. Its watches have the given options.
func Etcd(c *clientv3.Client, watch ...clientv3.OpOption) Client { return etcd{c, watch} }

type etcd struct {
	c     *clientv3.Client
	watch []clientv3.OpOption
}

func (e etcd) Do(ctx context.Context, o *Op) error {
	call := clientv3.OpGet(o.Key)
	switch o.Kind {
	case Put:
		call = clientv3.OpPut(o.Key, o.Value)
	case Delete:
		call = clientv3.OpDelete(o.Key, clientv3.WithPrevKV())
	case Swap:
		is := clientv3.Compare(clientv3.Value(o.Key), "=", o.Expect)
		if o.Expect == "" {
			is = clientv3.Compare(clientv3.CreateRevision(o.Key), "=", 0)
		}
		call = clientv3.OpTxn([]clientv3.Cmp{is}, []clientv3.Op{clientv3.OpPut(o.Key, o.Value)},
			[]clientv3.Op{call})
	}
	switch r, err := e.c.Do(ctx, call); {
	case err != nil:
		return err
	case o.Kind == Get:
		o.answer(r.Get().Header, r.Get().Kvs)
	case o.Kind == Put:
		o.answer(r.Put().Header, nil)
	case o.Kind == Delete:
		o.answer(r.Del().Header, r.Del().PrevKvs)
	default:
		o.answerSwap((*pb.TxnResponse)(r.Txn()))
	}
	return nil
}

func (e etcd) List(ctx context.Context, prefix string) ([]*mvccpb.KeyValue, int64, error) {
	r, err := e.c.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, 0, err
	}
	return r.Kvs, r.Header.Revision, nil
}

func (e etcd) Watch(ctx context.Context, prefix string, from int64, got func(*mvccpb.Event)) error {
	options := append([]clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithRev(from)},
		e.watch...)
	for r := range e.c.Watch(ctx, prefix, options...) {
		if err := r.Err(); err != nil {
			return err
		}
		for _, event := range r.Events {
			got((*mvccpb.Event)(event))
		}
	}
	return ctx.Err()
}

// Cairn adapts cairn's client.
func Cairn(c *client.Client) Client { return cairn{c} }

type cairn struct{ c *client.Client }

func (c cairn) Do(ctx context.Context, o *Op) error {
	call := client.OpGet(o.Key)
	switch o.Kind {
	case Put:
		call = client.OpPut(o.Key, o.Value)
	case Delete:
		call = client.OpDelete(o.Key, client.WithPrevKV())
	case Swap:
		is := client.Compare(client.Value(o.Key), "=", o.Expect)
		if o.Expect == "" {
			is = client.Compare(client.CreateRevision(o.Key), "=", 0)
		}
		call = client.OpTxn([]client.Cmp{is}, []client.Op{client.OpPut(o.Key, o.Value)},
			[]client.Op{call})
	}
	switch r, err := c.c.Do(ctx, call); {
	case err != nil:
		return fmt.Errorf("cairn's client: %w", err) // see Op.unknown
	case o.Kind == Get:
		o.answer(r.Get().Header, r.Get().Kvs)
	case o.Kind == Put:
		o.answer(r.Put().Header, nil)
	case o.Kind == Delete:
		o.answer(r.Del().Header, r.Del().PrevKvs)
	default:
		o.answerSwap((*pb.TxnResponse)(r.Txn()))
	}
	return nil
}

func (c cairn) List(ctx context.Context, prefix string) ([]*mvccpb.KeyValue, int64, error) {
	r, err := c.c.Get(ctx, prefix, client.WithPrefix())
	if err != nil {
		return nil, 0, err
	}
	return r.Kvs, r.Header.Revision, nil
}

func (c cairn) Watch(
	ctx context.Context, prefix string, from int64, got func(*mvccpb.Event),
) error {
	for r := range c.c.Watch(ctx, prefix, client.WithPrefix(), client.WithRev(from)) {
		if err := r.Err(); err != nil {
			return err
		}
		for _, event := range r.Events {
			got(event)
		}
	}
	return ctx.Err()
}
