package gateway

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// allFields encodes each field twice. So a field that etcd adds fails the test. Of a oneof, it
// encodes the field at the position choice, and in a transaction within that the next one.
func allFields(of protoreflect.MessageDescriptor, choice int) (b []byte) {
	for i := range 2 * of.Fields().Len() {
		f, within := of.Fields().Get(i/2), choice
		if oneof := f.ContainingOneof(); oneof != nil {
			if f != oneof.Fields().Get(choice%oneof.Fields().Len()) {
				continue
			}
			within++
		}
		tag := func(t protowire.Type) []byte { return protowire.AppendTag(b, f.Number(), t) }
		switch f.Kind() {
		case protoreflect.MessageKind:
			b = protowire.AppendBytes(tag(protowire.BytesType), allFields(f.Message(), within))
		case protoreflect.BytesKind, protoreflect.StringKind:
			b = protowire.AppendString(tag(protowire.BytesType), "???"+f.TextName())
		default:
			b = protowire.AppendVarint(tag(protowire.VarintType), 1<<63+uint64(i))
		}
	}
	return b
}

func FuzzKVJSON(f *testing.F) {
	messages := []proto.Message{new(pb.PutResponse), new(pb.RangeResponse),
		new(pb.DeleteRangeResponse), new(pb.TxnResponse)}
	for _, m := range messages {
		for choice := range new(pb.ResponseOp).ProtoReflect().Descriptor().Fields().Len() {
			f.Add(allFields(m.ProtoReflect().Descriptor(), choice))
		}
	}
	f.Add([]byte{})
	f.Add([]byte("\x0a\x00\x12\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, m := range messages {
			if proto.Unmarshal(b, m) == nil {
				want, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
				require.NoError(t, err)
				require.Equal(t, strings.ReplaceAll(string(want), " ", ""), string(kvJSON(m)))
			}
		}
	})
}
