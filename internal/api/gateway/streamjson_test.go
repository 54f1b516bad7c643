package gateway

import (
	"testing"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

func FuzzStreamJSON(f *testing.F) {
	messages := []proto.Message{new(pb.WatchResponse), new(pb.SnapshotResponse)}
	for _, m := range messages {
		f.Add(allFields(m.ProtoReflect().Descriptor(), 0))
	}
	f.Add([]byte{})
	f.Add([]byte("\x5a\x00\x5a\x02\x08\x01")) // a put and a deletion
	f.Add([]byte("\x32\x07<\"\b\x00\u2028"))  // a reason that needs escapes
	library := runtime.JSONPb{MarshalOptions: protojson.MarshalOptions{UseProtoNames: true}}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, m := range messages {
			if proto.Unmarshal(b, m) == nil {
				chunk := map[string]any{"result": m}
				want, err := library.Marshal(chunk)
				require.NoError(t, err)
				require.Equal(t, string(want), string(streamJSON(chunk)))
			}
		}
	})
}
