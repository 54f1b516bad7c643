package gateway

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// This file makes the most frequent calls cheaper. The mux tries its routes one after the other,
// and protojson uses reflection.

// kvRoutes returns handlers for POST by their paths.
func kvRoutes(mux *runtime.ServeMux, conn rpc.Local) map[string]runtime.HandlerFunc {
	handlers := map[string]runtime.HandlerFunc{}
	methods := pb.File_rpc_proto.Services().ByName("KV").Methods()
	for _, name := range []protoreflect.Name{"Range", "Put", "DeleteRange", "Txn"} {
		m, r := methods.ByName(name), route{method: "etcdserverpb.KV/" + string(name)}
		path := "/v3/kv/" + strings.ToLower(string(name))
		handlers[path] = r.handler(mux, conn, m.Input(), m.Output())
	}
	return handlers
}

// markChange moves the mark of a change from its header into a txn. The console sends such txns.
func markChange(q proto.Message, req *http.Request) {
	txn, isTxn := q.(*pb.TxnRequest)
	if !isTxn {
		return
	}
	if mark, ok := changemark.Parse(req.Header.Get(changemark.Header)); ok {
		txn.ProtoReflect().SetUnknown(mark.Append(nil))
	}
}

// kvJSON returns what protojson gives for a response of kvRoutes. For others it is nil.
func kvJSON(v any) []byte {
	switch r := v.(type) {
	case *pb.RangeResponse:
		return make(jsonText, 0, recordsSize(r.Kvs...)).rangeResponse(r)
	case *pb.PutResponse:
		return make(jsonText, 0, recordsSize(r.PrevKv)).putResponse(r)
	case *pb.DeleteRangeResponse:
		return make(jsonText, 0, recordsSize(r.PrevKvs...)).deleteResponse(r)
	case *pb.TxnResponse:
		return make(jsonText, 0, txnSize(r)).txnResponse(r)
	}
	return nil
}

// perMessage is about the size of the names and numbers of one message.
const perMessage = 192

// recordsSize returns room for a response with these records.
func recordsSize(kvs ...*mvccpb.KeyValue) int {
	size := perMessage
	for _, kv := range kvs {
		if kv != nil {
			size += perMessage + base64.StdEncoding.EncodedLen(len(kv.Key)+len(kv.Value))
		}
	}
	return size
}

func txnSize(r *pb.TxnResponse) int {
	size := perMessage
	for _, op := range r.GetResponses() {
		switch op := op.Response.(type) {
		case *pb.ResponseOp_ResponseRange:
			size += recordsSize(op.ResponseRange.Kvs...)
		case *pb.ResponseOp_ResponsePut:
			size += recordsSize(op.ResponsePut.PrevKv)
		case *pb.ResponseOp_ResponseDeleteRange:
			size += recordsSize(op.ResponseDeleteRange.PrevKvs...)
		case *pb.ResponseOp_ResponseTxn:
			size += txnSize(op.ResponseTxn)
		}
	}
	return size
}

// jsonText is the beginning of an object. Its methods append, and leave empty fields out.
type jsonText []byte

func (b jsonText) open() jsonText { return append(b, '{') }

func (b jsonText) name(name string) jsonText {
	if b[len(b)-1] != '{' {
		b = append(b, ',')
	}
	return append(append(append(b, '"'), name...), `":`...)
}

func (b jsonText) int(name string, n int64) jsonText {
	if n == 0 {
		return b
	}
	return append(strconv.AppendInt(append(b.name(name), '"'), n, 10), '"')
}

func (b jsonText) uint(name string, n uint64) jsonText {
	if n == 0 {
		return b
	}
	return append(strconv.AppendUint(append(b.name(name), '"'), n, 10), '"')
}

func (b jsonText) bytes(name string, value []byte) jsonText {
	if len(value) == 0 {
		return b
	}
	return append(base64.StdEncoding.AppendEncode(append(b.name(name), '"'), value), '"')
}

func (b jsonText) header(h *pb.ResponseHeader) jsonText {
	if h == nil {
		return b
	}
	b = b.name("header").open().uint("cluster_id", h.ClusterId).uint("member_id", h.MemberId)
	return append(b.int("revision", h.Revision).uint("raft_term", h.RaftTerm), '}')
}

func (b jsonText) record(kv *mvccpb.KeyValue) jsonText {
	b = b.open().bytes("key", kv.Key).int("create_revision", kv.CreateRevision)
	b = b.int("mod_revision", kv.ModRevision).int("version", kv.Version)
	return append(b.bytes("value", kv.Value).int("lease", kv.Lease), '}')
}

func (b jsonText) flag(name string, set bool) jsonText {
	if !set {
		return b
	}
	return append(b.name(name), "true"...)
}

// appendList appends a field with an array, and calls item for each element.
func appendList[T any](b jsonText, name string, all []T, item func(jsonText, T) jsonText) jsonText {
	if len(all) == 0 {
		return b
	}
	b = append(b.name(name), '[')
	for _, element := range all {
		b = append(item(b, element), ',')
	}
	b[len(b)-1] = ']'
	return b
}

func (b jsonText) rangeResponse(r *pb.RangeResponse) jsonText {
	b = appendList(b.open().header(r.Header), "kvs", r.Kvs, jsonText.record)
	return append(b.flag("more", r.More).int("count", r.Count), '}')
}

func (b jsonText) putResponse(r *pb.PutResponse) jsonText {
	b = b.open().header(r.Header)
	if r.PrevKv != nil {
		b = b.name("prev_kv").record(r.PrevKv)
	}
	return append(b, '}')
}

func (b jsonText) deleteResponse(r *pb.DeleteRangeResponse) jsonText {
	b = b.open().header(r.Header).int("deleted", r.Deleted)
	return append(appendList(b, "prev_kvs", r.PrevKvs, jsonText.record), '}')
}

func (b jsonText) txnResponse(r *pb.TxnResponse) jsonText {
	b = b.open().header(r.Header).flag("succeeded", r.Succeeded)
	return append(appendList(b, "responses", r.Responses, jsonText.operation), '}')
}

func (b jsonText) operation(op *pb.ResponseOp) jsonText {
	b = b.open()
	switch op := op.Response.(type) {
	case *pb.ResponseOp_ResponseRange:
		b = b.name("response_range").rangeResponse(op.ResponseRange)
	case *pb.ResponseOp_ResponsePut:
		b = b.name("response_put").putResponse(op.ResponsePut)
	case *pb.ResponseOp_ResponseDeleteRange:
		b = b.name("response_delete_range").deleteResponse(op.ResponseDeleteRange)
	case *pb.ResponseOp_ResponseTxn:
		b = b.name("response_txn").txnResponse(op.ResponseTxn)
	}
	return append(b, '}')
}
