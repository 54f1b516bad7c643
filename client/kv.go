package client

import (
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// The responses are the API's messages under the client's names; a pointer
// converts to the message and back.
type (
	CompactResponse pb.CompactionResponse
	PutResponse     pb.PutResponse
	GetResponse     pb.RangeResponse
	DeleteResponse  pb.DeleteRangeResponse
	TxnResponse     pb.TxnResponse
)

// KV reads and writes keys. Errors are those of ContextError. A write that ends with Unavailable or
// with its context may or may not have happened. With a cairn, the client first tries to find out:
// it sends the write again, and it takes effect once.
type KV interface {
	Put(ctx context.Context, key, val string, opts ...OpOption) (*PutResponse, error)
	// Get reads a key, or a range with WithPrefix, WithRange or WithFromKey. A
	// missing key is an empty result, not an error.
	Get(ctx context.Context, key string, opts ...OpOption) (*GetResponse, error)
	// GetStream reads like Get, in chunks. Stopping early needs a cancelled
	// ctx, which ends the stream and closes the channel.
	GetStream(ctx context.Context, key string, opts ...OpOption) (GetStreamChan, error)
	Delete(ctx context.Context, key string, opts ...OpOption) (*DeleteResponse, error)
	// Compact drops history before rev.
	Compact(ctx context.Context, rev int64, opts ...CompactOption) (*CompactResponse, error)
	// Do runs an operation made by OpGet, OpPut, OpDelete or OpTxn.
	Do(ctx context.Context, op Op) (OpResponse, error)
	// Txn begins a transaction.
	Txn(ctx context.Context) Txn
}

// OpResponse holds the response of Do: exactly one accessor is not nil.
type OpResponse struct {
	put *PutResponse
	get *GetResponse
	del *DeleteResponse
	txn *TxnResponse
}

func (r OpResponse) Put() *PutResponse    { return r.put }
func (r OpResponse) Get() *GetResponse    { return r.get }
func (r OpResponse) Del() *DeleteResponse { return r.del }
func (r OpResponse) Txn() *TxnResponse    { return r.txn }

func (r *PutResponse) OpResponse() OpResponse    { return OpResponse{put: r} }
func (r *GetResponse) OpResponse() OpResponse    { return OpResponse{get: r} }
func (r *DeleteResponse) OpResponse() OpResponse { return OpResponse{del: r} }
func (r *TxnResponse) OpResponse() OpResponse    { return OpResponse{txn: r} }

type kv struct {
	remote pb.KVClient
	writes *writes // nil if the remote is not the client's own
	opts   []grpc.CallOption
}

// NewKV returns a KV that sends its requests through c.
func NewKV(c *Client) KV { return &kv{remote: pb.NewKVClient(c.conn), writes: c.writes} }

// NewKVFromKVClient returns a KV that calls remote, for proxies and tests.
func NewKVFromKVClient(remote pb.KVClient, _ *Client) KV { return &kv{remote: remote} }

func (k *kv) Put(ctx context.Context, key, val string, opts ...OpOption) (*PutResponse, error) {
	r, err := k.Do(ctx, OpPut(key, val, opts...))
	return r.put, err
}

func (k *kv) Get(ctx context.Context, key string, opts ...OpOption) (*GetResponse, error) {
	r, err := k.Do(ctx, OpGet(key, opts...))
	return r.get, err
}

func (k *kv) Delete(ctx context.Context, key string, opts ...OpOption) (*DeleteResponse, error) {
	r, err := k.Do(ctx, OpDelete(key, opts...))
	return r.del, err
}

func (k *kv) Compact(
	ctx context.Context, rev int64, opts ...CompactOption,
) (*CompactResponse, error) {
	resp, err := k.remote.Compact(ctx, OpCompact(rev, opts...).request(), k.opts...)
	if err != nil {
		return nil, ContextError(ctx, err)
	}
	return (*CompactResponse)(resp), nil
}

func (k *kv) Do(ctx context.Context, op Op) (OpResponse, error) {
	var r OpResponse
	var err error
	switch op.kind {
	case opRange:
		if !op.IsSortOptionValid() {
			return r, rpctypes.ErrInvalidSortOption
		}
		var resp *pb.RangeResponse
		opts := k.opts
		if op.historyHeader != nil {
			ctx, opts = askForHistory(ctx), append(slices.Clip(opts), grpc.Header(op.historyHeader))
		}
		if resp, err = k.remote.Range(ctx, op.rangeRequest(), opts...); err == nil {
			r.get = (*GetResponse)(resp)
			k.writes.saw(resp.Header)
		}
	case opPut:
		var resp *pb.PutResponse
		req := op.putRequest()
		k.writes.name(req)
		if resp, err = k.remote.Put(ctx, req, k.opts...); err == nil {
			r.put = (*PutResponse)(resp)
			k.writes.saw(resp.Header)
		}
	case opDelete:
		var resp *pb.DeleteRangeResponse
		req := op.deleteRequest()
		markChange(ctx, req)
		k.writes.name(req)
		if resp, err = k.remote.DeleteRange(ctx, req, k.opts...); err == nil {
			r.del = (*DeleteResponse)(resp)
			k.writes.saw(resp.Header)
		}
	case opTxn:
		var resp *pb.TxnResponse
		req := op.txnRequest()
		if !readOnly(req) {
			markChange(ctx, req)
			k.writes.name(req)
		}
		if resp, err = k.remote.Txn(ctx, req, k.opts...); err == nil {
			r.txn = (*TxnResponse)(resp)
			k.writes.saw(resp.Header)
		}
	default:
		panic("Unknown op")
	}
	return r, ContextError(ctx, err)
}
