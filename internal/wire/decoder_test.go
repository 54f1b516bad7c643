package wire

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// The Decoder accepts the same messages as protobuf, and reads the same values. A PutRequest has
// fields of both types.
func FuzzDecoder(f *testing.F) {
	whole, err := proto.Marshal(&pb.PutRequest{Key: []byte("k"), Value: []byte("v"), Lease: -1,
		PrevKv: true})
	require.NoError(f, err)
	f.Add(whole)
	f.Add(append(whole, whole...))
	f.Add(whole[:len(whole)-1])
	f.Add([]byte{0x08, 1, 0x1a, 1, 'x'}) // each field has the type of the other one
	f.Add([]byte{0x0b, 0x0c, 0x13})
	f.Fuzz(func(t *testing.T, b []byte) {
		var q pb.PutRequest
		want := proto.Unmarshal(b, &q)
		var key, value []byte
		var lease int64
		d := Decoder{Bytes: ByteFields{1: &key, 2: &value}, Ints: IntFields{3: &lease}}
		got := d.Decode(b)
		if got != (want == nil) {
			t.Fatalf("decoded: %t, protobuf says %v", got, want)
		}
		if got && (!bytes.Equal(key, q.Key) || !bytes.Equal(value, q.Value) || lease != q.Lease) {
			t.Fatalf("%q %q %d, protobuf has %v", key, value, lease, &q)
		}
	})
}
