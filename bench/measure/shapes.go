package measure

import (
	"bytes"
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
)

// shapeScenes has large work in other shapes than a million keys with two revisions each.
func shapeScenes(p *Plan) []*scene {
	return []*scene{
		deletion(fmt.Sprintf("shape: compact %d revisions of %d keys", p.Keys, p.Batch),
			loadHistories, compaction),
		deletion(fmt.Sprintf("shape: delete %d ranges of %d keys in a txn", p.Batch, p.Keys/parts),
			loadLarge, deleteParts),
		deletion(fmt.Sprintf("shape: delete %d keys with prev_kv", p.Keys),
			loadLarge, deleteAndReturn),
		deletion(fmt.Sprintf("shape: put, and find the newest of %d keys in the same txn", p.Keys),
			loadLarge, putAndSort),
		{rows: []row{{work: fmt.Sprintf("shape: %d watchers of ranges come and go", p.Crowd/5),
			measure: disturbed(rangeWatchers), targets: shortWaits}}},
	}
}

// loadHistories overwrites the keys of one transaction again and again.
func loadHistories(ctx context.Context, s *subject) error {
	cs, err := s.dial(ctx, 4)
	if err != nil {
		return err
	}
	defer cs.close()
	var keys [][]byte
	for n := range s.plan.Batch {
		keys = append(keys, key(loadPrefix, n))
	}
	txn := body(txnOf(keys, valueSize, valueSize, newRand(0)))
	return s.times(cs, s.plan.Keys/len(keys), func(c conn, _ int) error {
		var n int
		return c.Invoke(ctx, methodTxn, txn, &n, raw)
	})
}

// parts is the number of ranges into which deleteParts divides the large store.
const parts = 250

func deleteParts(ctx context.Context, s *subject, c *grpc.ClientConn, _ report.Sample) error {
	txn, size := &pb.TxnRequest{}, s.plan.Keys/parts
	for n := range s.plan.Batch {
		q := &pb.DeleteRangeRequest{Key: key(loadPrefix, n*size),
			RangeEnd: key(loadPrefix, (n+1)*size)}
		txn.Success = append(txn.Success,
			&pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: q}})
	}
	_, err := pb.NewKVClient(c).Txn(ctx, txn)
	return err
}

// deleteAndReturn deletes the large store, and gets its records in the answer.
func deleteAndReturn(ctx context.Context, s *subject, c *grpc.ClientConn, _ report.Sample) error {
	from, end := under(loadPrefix)
	q := body(&pb.DeleteRangeRequest{Key: from, RangeEnd: end, PrevKv: true})
	var n int
	err := c.Invoke(ctx, pb.KV_DeleteRange_FullMethodName, q, &n, raw)
	if err == nil && n < s.plan.Keys*s.plan.ValueSize {
		err = fmt.Errorf("measure: %s answered %d bytes to the deletion", s.Program.Kind, n)
	}
	return err
}

// putAndSort sends the transaction of a lock. It has a short answer, but visits all keys.
func putAndSort(ctx context.Context, s *subject, c *grpc.ClientConn, _ report.Sample) error {
	from, end := under(loadPrefix)
	put := &pb.PutRequest{Key: key(loadPrefix, s.plan.Keys)}
	newest := &pb.RangeRequest{Key: from, RangeEnd: end, Limit: 1,
		SortTarget: pb.RangeRequest_CREATE, SortOrder: pb.RangeRequest_DESCEND}
	resp, err := pb.NewKVClient(c).Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: put}},
		{Request: &pb.RequestOp_RequestRange{RequestRange: newest}}}})
	if err != nil {
		return err
	}
	kvs := resp.Responses[1].GetResponseRange().Kvs
	if len(kvs) != 1 || !bytes.Equal(kvs[0].Key, put.Key) {
		return fmt.Errorf("measure: %s has not found the newest key", s.Program.Kind)
	}
	return nil
}

// rangeWatchers creates watchers of different ranges on one stream, and then ends the stream.
func rangeWatchers(ctx context.Context, s *subject, c *grpc.ClientConn, _ report.Sample) error {
	ctx, cancel := context.WithTimeout(ctx, watchLimit)
	defer cancel()
	keys := make([][]byte, s.plan.Crowd/5)
	for n := range keys {
		keys[n] = key("own", n)
	}
	_, end := under("own")
	_, err := listen(ctx, conns{c}, [][][]byte{keys}, end, 0)
	return err
}
