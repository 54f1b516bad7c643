package grpcproxy

import (
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// namespace is a prefix that all keys have in the cluster, and none has for the clients.
type namespace string

// content says what a field of a message has.
type content struct {
	is leaf
	of fields // for a message with keys of its own
}

type leaf int

const (
	aMessage leaf = iota
	aKey
	aRangeEnd
	// aName is a key that the cluster makes longer. An empty name is valid.
	aName
)

// fields has the fields of a message with keys. All others are passed on as they are.
type fields map[protowire.Number]content

// The messages of the API that have keys (v3-grpc.md).
var (
	key, rangeEnd, name = content{is: aKey}, content{is: aRangeEnd}, content{is: aName}

	kv           = fields{1: key}
	kvs          = fields{2: {of: kv}}
	rangeRequest = fields{1: key, 2: rangeEnd}
	deleteAnswer = fields{3: {of: kv}}
	leaderKey    = fields{1: name, 2: key}

	txnRequest = transaction(fields{1: {of: fields{3: key, 64: rangeEnd}}}, 2, 3,
		fields{1: {of: rangeRequest}, 2: {of: kv}, 3: {of: rangeRequest}})
	txnResponse = transaction(fields{}, 3, 3,
		fields{1: {of: kvs}, 2: {of: kvs}, 3: {of: deleteAnswer}})

	electionAsked = fields{1: name}
	electionHeld  = fields{1: {of: leaderKey}}
)

// transaction adds the fields with operations, from first to last, to those of a transaction. Field
// 4 of an operation is a transaction, too.
func transaction(txn fields, first, last protowire.Number, op fields) fields {
	op[4] = content{of: txn}
	for n := first; n <= last; n++ {
		txn[n] = content{of: op}
	}
	return txn
}

var requests = map[string]fields{
	pb.KV_Range_FullMethodName:       rangeRequest,
	pb.KV_RangeStream_FullMethodName: rangeRequest,
	pb.KV_Put_FullMethodName:         kv,
	pb.KV_DeleteRange_FullMethodName: rangeRequest,
	pb.KV_Txn_FullMethodName:         txnRequest,
	access.RepeatPutMethod:           kv,
	access.RepeatDeleteMethod:        rangeRequest,
	access.RepeatTxnMethod:           txnRequest,
	access.LockMethod:                {1: name},
	access.UnlockMethod:              {1: key},
	access.CampaignMethod:            electionAsked,
	access.LeaderMethod:              electionAsked,
	access.ObserveMethod:             electionAsked,
	access.ProclaimMethod:            electionHeld,
	access.ResignMethod:              electionHeld,
}

var responses = map[string]fields{
	pb.KV_Range_FullMethodName:              kvs,
	pb.KV_RangeStream_FullMethodName:        {1: {of: kvs}},
	pb.KV_Put_FullMethodName:                kvs,
	pb.KV_DeleteRange_FullMethodName:        deleteAnswer,
	pb.KV_Txn_FullMethodName:                txnResponse,
	access.RepeatPutMethod:                  kvs,
	access.RepeatDeleteMethod:               deleteAnswer,
	access.RepeatTxnMethod:                  txnResponse,
	pb.Lease_LeaseTimeToLive_FullMethodName: {5: key},
	access.LockMethod:                       {2: key},
	access.CampaignMethod:                   {2: {of: leaderKey}},
	access.LeaderMethod:                     kvs,
	access.ObserveMethod:                    kvs,
}

// toCluster puts the namespace before the keys of a request. The result has at most limit bytes.
func (n namespace) toCluster(method string, m *message, limit int) error {
	fs := requests[method]
	if n == "" {
		return nil
	}
	if fs == nil {
		// The keys of such a method would be outside of the namespace.
		if strings.HasPrefix(method, "/cairn.") || !methods.Of(method).Known() {
			return status.Errorf(codes.Unimplemented,
				"this proxy has a namespace and does not forward %s: call a member", method)
		}
		return nil
	}
	r := rewriting{limit: limit, change: func(is leaf, b string) (string, bool) {
		switch {
		case is == aRangeEnd:
			return n.end(b), true
		case is == aKey && b == "": // the member refuses it
			return "", true
		}
		return string(n) + b, true
	}, missing: string(n)}
	return r.apply(m, fs)
}

// toClient removes the namespace from the keys of a response, and keys of leases outside of it.
func (n namespace) toClient(method string, m *message) error {
	fs := responses[method]
	if n == "" || fs == nil {
		return nil
	}
	r := rewriting{change: func(_ leaf, b string) (string, bool) {
		return strings.CutPrefix(b, string(n))
	}}
	return r.apply(m, fs)
}

// end returns the end of a range in the cluster. "\x00" stands for the end of the namespace.
func (n namespace) end(end string) string {
	switch end {
	case "":
		return ""
	case "\x00":
		return client.GetPrefixRangeEnd(string(n))
	}
	return string(n) + end
}

// maxDepth limits transactions within transactions.
const maxDepth = 32

// rewriting changes the keys in a message.
type rewriting struct {
	limit  int // of the size of the result; 0 for none
	change func(is leaf, b string) (_ string, keep bool)
	// missing is the value of a name that the message does not have. It is set if names must not
	// be missing.
	missing string
}

func (r *rewriting) apply(m *message, fs fields) error {
	in := m.data.Materialize()
	out, err := r.message(make([]byte, 0, len(in)+128), in, fs, 0)
	if err == nil {
		err = r.checkSize(out)
	}
	if err == nil {
		m.replace(out)
	}
	return err
}

func (r *rewriting) checkSize(out []byte) error {
	if r.limit > 0 && len(out) > r.limit {
		return status.Errorf(codes.ResourceExhausted,
			"the request is larger than max (%d bytes) with the namespace of the proxy", r.limit)
	}
	return nil
}

var errMalformed = status.Error(codes.Internal, "grpc: error unmarshalling request")

// message appends a message with changed keys to out.
func (r *rewriting) message(out, in []byte, fs fields, depth int) ([]byte, error) {
	if depth > maxDepth {
		return nil, status.Errorf(codes.InvalidArgument,
			"transactions within transactions are limited to %d levels", maxDepth/2)
	}
	seen := false
	for len(in) > 0 {
		num, typ, tag := protowire.ConsumeTag(in)
		if tag < 0 {
			return nil, errMalformed
		}
		size := protowire.ConsumeFieldValue(num, typ, in[tag:])
		if size < 0 {
			return nil, errMalformed
		}
		whole := in[:tag+size]
		in = in[tag+size:]
		f, ok := fs[num]
		if !ok || typ != protowire.BytesType {
			out = append(out, whole...)
			continue
		}
		value, _ := protowire.ConsumeBytes(whole[tag:])
		if f.of != nil {
			inner, err := r.message(nil, value, f.of, depth+1)
			if err != nil {
				return nil, err
			}
			value = inner
		} else {
			changed, keep := r.change(f.is, string(value))
			if !keep {
				continue
			}
			value = []byte(changed)
			seen = seen || f.is == aName
		}
		out = append(append(out, whole[:tag]...), protowire.AppendBytes(nil, value)...)
		if err := r.checkSize(out); err != nil { // many small keys grow a lot
			return nil, err
		}
	}
	if r.missing != "" && fs[1].is == aName && !seen {
		out = protowire.AppendTag(out, 1, protowire.BytesType)
		out = protowire.AppendBytes(out, []byte(r.missing))
	}
	return out, nil
}
