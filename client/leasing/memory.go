package leasing

import (
	"bytes"
	"cmp"
	"reflect"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
)

// This file does with values in memory what a server does with its keys. A value is the response
// to a read of one key without options. Nothing changes a value: the functions return new ones.

// single reports whether an operation reads the present value of one key.
func single(op client.Op) bool {
	return op.IsGet() && len(op.KeyBytes()) > 0 && len(op.RangeBytes()) == 0 && op.Rev() == 0 &&
		op.IsSortOptionValid()
}

// withOptions returns the response to a single read. Limit and order have no effect on one key.
func withOptions(value *client.GetResponse, op client.Op) *client.GetResponse {
	r := clone(value)
	if len(r.Kvs) == 0 {
		return r
	}
	kv := r.Kvs[0]
	if op.IsKeysOnly() {
		kv.Value = nil
	}
	if op.IsCountOnly() || !within(kv.ModRevision, op.MinModRev(), op.MaxModRev()) ||
		!within(kv.CreateRevision, op.MinCreateRev(), op.MaxCreateRev()) {
		r.Kvs = nil // the count stays, as in the response of a server
	}
	return r
}

// within takes a bound of 0 for no bound.
func within(rev, least, most int64) bool { return rev >= least && (most == 0 || rev <= most) }

// memory returns the value of a key, or nil if only the server knows it.
type memory func(key string) *client.GetResponse

// run returns nil if the transaction writes, or needs a key that is not in memory.
func (m memory) run(op client.Op) *pb.TxnResponse {
	conditions, branch, otherwise := op.Txn()
	resp := &pb.TxnResponse{Header: &pb.ResponseHeader{}, Succeeded: true}
	for _, condition := range conditions {
		c := condition.GetCompare()
		value := m(string(c.GetKey()))
		if value == nil || len(c.GetRangeEnd()) > 0 {
			return nil
		}
		resp.Succeeded = resp.Succeeded && holds(c, value)
	}
	if !resp.Succeeded {
		branch = otherwise
	}
	for _, inner := range branch {
		r := m.respond(inner)
		if r == nil {
			return nil
		}
		resp.Responses = append(resp.Responses, r)
	}
	return resp
}

func (m memory) respond(op client.Op) *pb.ResponseOp {
	if op.IsTxn() {
		if nested := m.run(op); nested != nil {
			return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseTxn{ResponseTxn: nested}}
		}
		return nil
	}
	value := m(string(op.KeyBytes()))
	if value == nil || !single(op) {
		return nil
	}
	read := (*pb.RangeResponse)(withOptions(value, op))
	return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: read}}
}

// holds evaluates a comparison. A missing key has zeros, and fails each comparison of its value.
func holds(c *pb.Compare, value *client.GetResponse) bool {
	var kv *mvccpb.KeyValue
	if len(value.Kvs) > 0 {
		kv = value.Kvs[0]
	}
	var order int
	switch c.Target {
	case pb.Compare_VALUE:
		if kv == nil {
			return false
		}
		order = bytes.Compare(kv.Value, c.GetValue())
	case pb.Compare_VERSION:
		order = cmp.Compare(kv.GetVersion(), c.GetVersion())
	case pb.Compare_CREATE:
		order = cmp.Compare(kv.GetCreateRevision(), c.GetCreateRevision())
	case pb.Compare_MOD:
		order = cmp.Compare(kv.GetModRevision(), c.GetModRevision())
	case pb.Compare_LEASE:
		order = cmp.Compare(kv.GetLease(), c.GetLease())
	}
	switch c.Result {
	case pb.Compare_NOT_EQUAL:
		return order != 0
	case pb.Compare_GREATER:
		return order > 0
	case pb.Compare_LESS:
		return order < 0
	default:
		return order == 0
	}
}

// performed returns the puts and deletions that an operation has carried out. resp is its response
// if it is a transaction.
func performed(op client.Op, resp *pb.TxnResponse) (writes []client.Op) {
	if op.IsGet() {
		return nil
	}
	if !op.IsTxn() {
		return []client.Op{op}
	}
	_, branch, otherwise := op.Txn()
	if !resp.Succeeded {
		branch = otherwise
	}
	for i, inner := range branch {
		writes = append(writes, performed(inner, resp.Responses[i].GetResponseTxn())...)
	}
	return writes
}

// afterWrite returns the value of a key after an operation, or nil if only the server knows it.
func afterWrite(
	key string, before *client.GetResponse, op client.Op, resp client.OpResponse,
) *client.GetResponse {
	header := headerOf(resp)
	after := &client.GetResponse{Header: header, Kvs: before.Kvs}
	for _, w := range performed(op, (*pb.TxnResponse)(resp.Txn())) {
		switch {
		case !(span{string(w.KeyBytes()), string(w.RangeBytes())}).has(key):
			continue
		case w.IsDelete():
			after.Kvs = nil
		case !isPlainPut(w):
			return nil
		default:
			kv := &mvccpb.KeyValue{Key: []byte(key), Value: w.ValueBytes(), Version: 1,
				CreateRevision: header.Revision, ModRevision: header.Revision}
			if len(after.Kvs) > 0 {
				kv.CreateRevision = after.Kvs[0].CreateRevision
				kv.Version += after.Kvs[0].Version
			}
			after.Kvs = []*mvccpb.KeyValue{kv}
		}
	}
	after.Count = int64(len(after.Kvs))
	return clone(after) // the caller has the header and the bytes, too
}

// isPlainPut reports whether a put sets its value, and no lease.
func isPlainPut(op client.Op) bool {
	key, value := string(op.KeyBytes()), string(op.ValueBytes())
	return reflect.DeepEqual(op, client.OpPut(key, value)) ||
		reflect.DeepEqual(op, client.OpPut(key, value, client.WithPrevKV()))
}

func headerOf(resp client.OpResponse) *pb.ResponseHeader {
	switch {
	case resp.Put() != nil:
		return resp.Put().Header
	case resp.Del() != nil:
		return resp.Del().Header
	default:
		return resp.Txn().Header
	}
}
