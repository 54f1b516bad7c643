package wire

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// field encodes a field of bytes, or a message.
func field(num protowire.Number, parts ...[]byte) []byte {
	tag := protowire.AppendTag(nil, num, protowire.BytesType)
	return protowire.AppendBytes(tag, slices.Concat(parts...))
}

func success(parts ...[]byte) []byte { return field(2, parts...) }
func putOp(parts ...[]byte) []byte   { return field(2, parts...) }
func txnOp(parts ...[]byte) []byte   { return field(4, parts...) }

// An etcd 3.7 in the same cluster reads a txn with protobuf. Both must find the same operations.
func FuzzTxn(f *testing.F) {
	key, value := field(1, []byte("k")), field(2, []byte("v"))
	f.Add(success(putOp(key), putOp(value)))
	f.Add(success(putOp(key), field(9), putOp(value)))
	f.Add(success(putOp(key), field(1, key), putOp(value)))
	f.Add(success(field(3, key), field(3, value)))
	f.Add(success(txnOp(success(putOp(key))), txnOp(field(1, field(3, key)), success())))
	f.Fuzz(func(t *testing.T, b []byte) {
		var m pb.TxnRequest
		err := proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(b, &m)
		got, ok := ParseTxn(b)
		require.Equal(t, err == nil, ok, "%v", err)
		if !ok {
			return
		}
		plain, err := proto.Marshal(&m) // has each field once
		require.NoError(t, err)
		want, _ := ParseTxn(plain)
		require.Equal(t, asText(t, want), asText(t, got))

		normal, err := Normalize(KindTxn, b)
		require.NoError(t, err)
		got, _ = ParseTxn(normal)
		require.Equal(t, asText(t, want), asText(t, got))
	})
}

// asText shows empty and missing bytes alike.
func asText(t *testing.T, txn *TxnRequest) string {
	b, err := json.Marshal(txn)
	require.NoError(t, err)
	return strings.ReplaceAll(string(b), `""`, "null")
}

// A message that comes in parts must not be decoded again with each part: the time would double
// with each level of nesting.
func TestRepeatedOperationsAreDecodedOnce(t *testing.T) {
	const depth = 16
	var nested []byte
	for range depth {
		nested = success(txnOp(nested), txnOp())
	}
	flat := success(bytes.Repeat(putOp(field(1, []byte("k"))), 1000))
	for _, b := range [][]byte{nested, flat} {
		allocations := testing.AllocsPerRun(1, func() {
			_, ok := ParseTxnOf(b, 128)
			require.True(t, ok)
		})
		require.Less(t, allocations, 4.0*depth)
	}
}

func TestTooManyOperationsCannotHide(t *testing.T) {
	five := bytes.Repeat(success(putOp()), 5)
	for name, b := range map[string][]byte{
		"in parts":         success(txnOp(five), txnOp(five)),
		"replaced":         success(txnOp(five, five), putOp()),
		"replaced, nested": success(txnOp(success(txnOp(five, five))), putOp()),
	} {
		txn, ok := ParseTxnOf(b, 10)
		require.True(t, ok && txn.incomplete(), name)
		txn, ok = ParseTxnOf(b, 12)
		require.True(t, ok && !txn.incomplete(), name)
	}
}

func TestNormalize(t *testing.T) {
	key, value := field(1, []byte("k")), field(2, []byte("v"))
	mistyped, unknown := AppendUint(nil, 1, 7), field(9999, key)
	odd := slices.Concat(mistyped, unknown, success(putOp(key, mistyped), putOp(value)))
	got, err := Normalize(KindTxn, odd)
	require.NoError(t, err)
	require.Equal(t, slices.Concat(success(putOp(key, value)), unknown), got)
	got, err = Normalize(KindV2, odd)
	require.NoError(t, err)
	require.Equal(t, odd, got)
	_, err = Normalize(KindPut, key[:2])
	require.Error(t, err)
}
