package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/bench/report"
)

const (
	hotKeys      = 20
	coldReadRate = 50 // a second
)

// coldValuesRow measures the writes of a few hot keys, while others read values that are neither in
// the memory of a member nor in the page cache.
func coldValuesRow() row {
	return row{name: fmt.Sprintf("poor: %d hot writes/s, %d cold reads/s", upkeepRate, coldReadRate),
		model: models["poor"], length: *loadLength, inTurn: true,
		prepare: (*cluster).evictFiles, measure: (*cluster).writeBesideColdReads,
		ofEtcd: noSlower, targets: targets{noFailure}}
}

func (c *cluster) writeBesideColdReads(ctx context.Context) (report.Sample, error) {
	var turn atomic.Int64
	hotWrite := func(ctx context.Context) error {
		k := fmt.Sprint("/hot/", turn.Add(1)%hotKeys)
		put := clientv3.OpPut(k, string(newValue(c.valueSize)), clientv3.WithPrevKV())
		_, err := c.client.Txn(ctx).If(clientv3.Compare(clientv3.Value(k), "!=", "")).
			Then(put).Else(put).Commit()
		return err
	}
	coldRead := func(ctx context.Context) error {
		r, err := c.client.Txn(ctx).Then(coldOp(key(rand.IntN(c.keys)), c.valueSize)).Commit()
		if err == nil && len(r.Responses) != 1 {
			err = errors.New("a transaction has no response")
		}
		return err
	}
	return c.runLoadFor(ctx, *loadLength, stream{call: hotWrite, rate: upkeepRate},
		stream{call: coldRead, rate: coldReadRate, reads: true})
}

// coldOp returns one of the operations that need the stored value of a key.
func coldOp(key string, size int) clientv3.Op {
	put := clientv3.OpPut(key, string(newValue(size)), clientv3.WithPrevKV())
	switch rand.IntN(3) {
	case 0:
		return put
	case 1:
		return clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.Value(key), "!=", "")},
			[]clientv3.Op{put}, nil)
	}
	return clientv3.OpGet(key)
}
