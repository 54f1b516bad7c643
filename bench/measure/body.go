package measure

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

const valueSize = 256

// appendKey appends a key. All keys have one length, so that a body can be reused with another key.
func appendKey(b []byte, prefix string, n int) []byte {
	return fmt.Appendf(b, "%s/%012d", prefix, n)
}

func key(prefix string, n int) []byte { return appendKey(nil, prefix, n) }

// under returns the range of all keys with the prefix.
func under(prefix string) (from, to []byte) { return []byte(prefix + "/"), []byte(prefix + "0") }

func body(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err) // cannot happen with the messages of this package
	}
	return b
}

func rangeBody(key []byte) []byte { return body(&pb.RangeRequest{Key: key}) }

// newRand gives each client its own random sequence, which is the same in each run.
func newRand(client int) *rand.Rand { return rand.New(rand.NewPCG(uint64(client), 1)) }

// fill makes a value that cannot be compressed.
func fill(b []byte, r *rand.Rand) {
	for len(b) >= 8 {
		binary.LittleEndian.PutUint64(b, r.Uint64())
		b = b[8:]
	}
}

func randomValue(size int, r *rand.Rand) []byte {
	b := make([]byte, size)
	fill(b, r)
	return b
}

// putBody is an encoded put. Its key, from byte 2 on, and its value, at the end, are replaced
// between two calls.
type putBody struct {
	b      []byte
	prefix string
}

func newPutBody(prefix string) *putBody {
	return &putBody{body(&pb.PutRequest{Key: key(prefix, 0), Value: make([]byte, valueSize)}),
		prefix}
}

func (p *putBody) set(n int, r *rand.Rand) []byte {
	appendKey(p.b[:2], p.prefix, n)
	fill(p.b[len(p.b)-valueSize:], r)
	return p.b
}

// txnOf makes a txn of puts. Each value has size bytes: random ones, and then zeros.
func txnOf(keys [][]byte, size, random int, r *rand.Rand) *pb.TxnRequest {
	t := &pb.TxnRequest{}
	for _, k := range keys {
		value := make([]byte, size)
		fill(value[:random], r)
		t.Success = append(t.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: k, Value: value}}})
	}
	return t
}
