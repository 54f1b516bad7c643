//go:build long

package client_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/leasing"
)

// randomOps makes operations on a few keys.
type randomOps struct {
	*rand.Rand
	revision int64 // of the store, so that bounds and comparisons lie near those of the keys
}

var leasedKeys = []string{"a", "b", "c"}

func (r *randomOps) key() string   { return leasedKeys[r.IntN(len(leasedKeys))] }
func (r *randomOps) value() string { return []string{"", "x", "y"}[r.IntN(3)] }
func (r *randomOps) rev() int64    { return max(0, r.revision-r.Int64N(4)) }

func (r *randomOps) get() client.Op {
	opts := []client.OpOption{client.WithKeysOnly(), client.WithCountOnly(), client.WithLimit(1),
		client.WithMinModRev(r.rev()), client.WithMaxModRev(r.rev()),
		client.WithMinCreateRev(r.rev()), client.WithMaxCreateRev(r.rev()),
		client.WithSerializable(), client.WithSort(client.SortByValue, client.SortDescend)}
	r.Shuffle(len(opts), func(i, j int) { opts[i], opts[j] = opts[j], opts[i] })
	return client.OpGet(r.key(), opts[:r.IntN(3)]...)
}

func (r *randomOps) conditions() []client.Cmp {
	result := []string{"=", "!=", "<", ">"}[r.IntN(4)]
	all := []client.Cmp{
		client.Compare(client.Value(r.key()), result, r.value()),
		client.Compare(client.Version(r.key()), result, r.IntN(3)),
		client.Compare(client.CreateRevision(r.key()), result, r.rev()),
		client.Compare(client.ModRevision(r.key()), result, r.rev()),
		client.Compare(client.LeaseValue(r.key()), result, r.IntN(2)),
	}
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:1+r.IntN(2)]
}

// tree returns a leaf, or a transaction with one operation in each branch.
func (r *randomOps) tree(leaf func() client.Op, depth int) client.Op {
	if depth == 0 {
		return leaf()
	}
	return client.OpTxn(r.conditions(), []client.Op{r.tree(leaf, r.IntN(depth))},
		[]client.Op{r.tree(leaf, r.IntN(depth))})
}

func (r *randomOps) write() client.Op {
	if r.IntN(4) == 0 {
		return client.OpDelete(r.key())
	}
	return client.OpPut(r.key(), r.value())
}

// contentOf returns a response without its headers, which are older in memory.
func contentOf(r client.OpResponse) *pb.ResponseOp {
	if get := r.Get(); get != nil {
		get.Header = nil
		return &pb.ResponseOp{
			Response: &pb.ResponseOp_ResponseRange{ResponseRange: (*pb.RangeResponse)(get)}}
	}
	txn := r.Txn()
	txn.Header = nil
	for _, inner := range txn.Responses {
		if get := inner.GetResponseRange(); get != nil {
			contentOf((*client.GetResponse)(get).OpResponse())
		} else {
			contentOf((*client.TxnResponse)(inner.GetResponseTxn()).OpResponse())
		}
	}
	return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseTxn{ResponseTxn: (*pb.TxnResponse)(txn)}}
}

func TestTheOwnerOfKeysAnswersFromMemoryLikeTheServer(t *testing.T) {
	s := cairntest.New(t)
	owner, plain := newKV(t, s), s.Client()
	for _, key := range leasedKeys {
		value(t, owner, key)
	}
	noServer, cancel := context.WithCancel(t.Context())
	cancel() // a request fails with this context
	r := &randomOps{Rand: rand.New(rand.NewPCG(1, 2))}
	for range 200 {
		_, err := owner.Do(soon(t), r.tree(r.write, r.IntN(3)))
		require.NoError(t, err)
		now, err := plain.Get(soon(t), "a")
		require.NoError(t, err)
		r.revision = now.Header.Revision
		for range 10 {
			op := r.tree(r.get, r.IntN(3))
			want, err := plain.Do(soon(t), op)
			require.NoError(t, err)
			got, err := owner.Do(noServer, op)
			require.NoError(t, err)
			require.True(t, proto.Equal(contentOf(want), contentOf(got)),
				"%+v\nserver: %v\nmemory: %v", op, contentOf(want), contentOf(got))
		}
	}
}

func TestAnOwnerGivesUpAKeyThatGetsALease(t *testing.T) {
	s := cairntest.New(t)
	owner, other := newKV(t, s), newKV(t, s)
	read := func() []*mvccpb.KeyValue {
		resp, err := owner.Get(soon(t), "k")
		require.NoError(t, err)
		return resp.Kvs
	}
	require.Empty(t, read())
	lease, err := s.Client().Grant(soon(t), 3600)
	require.NoError(t, err)
	_, err = owner.Put(soon(t), "k", "v", client.WithLease(lease.ID))
	require.NoError(t, err)
	require.EqualValues(t, lease.ID, read()[0].Lease)
	_, err = other.Put(soon(t), "k", "w", client.WithIgnoreLease()) // it would wait for the owner
	require.NoError(t, err)
	require.Equal(t, "w", string(read()[0].Value))
	s.Advance(time.Hour)
	require.Empty(t, read())
}

func TestClosingFreesTheKeysAndNeedsNoServer(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	own := func(key string) (closeKV func()) {
		kv, closeKV, err := leasing.NewKV(s.Client(), "leases/", concurrency.WithTTL(3600))
		require.NoError(t, err)
		value(t, kv, key)
		require.Len(t, ownersIn(t, s), 1)
		return closeKV
	}
	own("a")()
	require.Empty(t, ownersIn(t, s))
	closeKV := own("b")
	s.Stop()
	closed := make(chan struct{})
	go func() {
		closeKV()
		close(closed)
	}()
	select {
	case <-closed:
	case <-soon(t).Done():
		t.Fatal("the function that closes waits for the server")
	}
}

func ownersIn(t *testing.T, s *cairntest.Server) []*mvccpb.KeyValue {
	resp, err := s.Client().Get(soon(t), "leases/", client.WithPrefix())
	require.NoError(t, err)
	return resp.Kvs
}
