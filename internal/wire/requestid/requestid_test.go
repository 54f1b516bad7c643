package requestid

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// The ID is an unknown field of etcd's messages, before or behind the others.
func TestParse(t *testing.T) {
	id := ID{Client: 1 << 63, Number: 7, Since: 12}
	put := &pb.PutRequest{Key: []byte("k"), Value: []byte("v")}
	plain, err := proto.Marshal(put)
	require.NoError(t, err)
	_, ok := Parse(plain)
	require.False(t, ok)
	for _, b := range [][]byte{id.Append(plain), append(id.Append(nil), plain...)} {
		got, ok := Parse(b)
		require.True(t, ok)
		require.Equal(t, id, got)
		seen := &pb.PutRequest{}
		require.NoError(t, proto.Unmarshal(b, seen))
		require.Equal(t, "k", string(seen.Key))
	}
	_, ok = Parse((&ID{Client: 1}).Append(plain))
	require.False(t, ok, "number 0")
	_, ok = Parse((&ID{Client: 1}).Append(id.Append(plain)))
	require.False(t, ok, "the last ID counts")
	_, ok = Parse(append(plain, 0xff))
	require.False(t, ok)
}

// Parse accepts what protobuf accepts, and no encoding of an ID is lost.
func FuzzParse(f *testing.F) {
	f.Add([]byte{}, uint64(1), uint64(2), int64(4))
	f.Add((&ID{}).Append(nil), uint64(1), uint64(2), int64(4))
	f.Fuzz(func(t *testing.T, request []byte, client, number uint64, since int64) {
		if proto.Unmarshal(request, &pb.PutRequest{}) != nil {
			return
		}
		id := ID{Client: client, Number: number, Since: since}
		got, ok := Parse(id.Append(request))
		require.Equal(t, number != 0, ok)
		if ok {
			require.Equal(t, id, got)
		}
	})
}
