package wire

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Normalize encodes the body of a command again, so that every version of etcd reads it as cairn
// does. Up to 3.6, etcd has another protobuf library. It does not merge the parts of an operation,
// and it stops the member if a field has the wrong type.
//
// Fields with unknown numbers stay, because one of them is the request ID.
func Normalize(kind Kind, body []byte) ([]byte, error) {
	command := new(pb.InternalRaftRequest).ProtoReflect()
	field := command.Descriptor().Fields().ByNumber(protowire.Number(kind))
	if kind == KindV2 || field == nil || field.Message() == nil {
		return body, nil // etcd does not decode it
	}
	m := command.NewField(field).Message()
	if proto.Unmarshal(body, m.Interface()) != nil {
		return nil, Malformed()
	}
	dropMistyped(m)
	return proto.Marshal(m.Interface())
}

// dropMistyped removes the fields that have a known number and the wrong type, also from nested
// messages. Protobuf keeps them among the unknown fields.
func dropMistyped(m protoreflect.Message) {
	var kept []byte
	for rest := m.GetUnknown(); len(rest) > 0; {
		num, _, n := protowire.ConsumeField(rest) // Unmarshal has checked it
		if m.Descriptor().Fields().ByNumber(num) == nil {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}
	m.SetUnknown(kept)
	for field, value := range m.Range {
		switch {
		case field.Message() == nil:
		case field.IsList():
			for i := range value.List().Len() {
				dropMistyped(value.List().Get(i).Message())
			}
		default:
			dropMistyped(value.Message())
		}
	}
}
