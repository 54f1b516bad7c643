package gateway

import (
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/cairn-kv/cairn/internal/api/rpc"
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

// kvJSON returns what protojson gives for the response of a range or a put. For others it is nil.
func kvJSON(v any) []byte {
	const perMessage = 192 // names and numbers
	switch r := v.(type) {
	case *pb.PutResponse:
		b := make(jsonText, 0, perMessage).open().header(r.Header)
		if r.PrevKv != nil {
			b = b.name("prev_kv").record(r.PrevKv)
		}
		return append(b, '}')
	case *pb.RangeResponse:
		size := perMessage
		for _, kv := range r.Kvs {
			size += perMessage + base64.StdEncoding.EncodedLen(len(kv.Key)+len(kv.Value))
		}
		b := make(jsonText, 0, size).open().header(r.Header)
		if len(r.Kvs) > 0 {
			b = append(b.name("kvs"), '[')
			for _, kv := range r.Kvs {
				b = append(b.record(kv), ',')
			}
			b[len(b)-1] = ']'
		}
		if r.More {
			b = append(b.name("more"), "true"...)
		}
		return append(b.int("count", r.Count), '}')
	}
	return nil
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
