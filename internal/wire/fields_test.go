package wire

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// otherValue returns a value for a field that is not its default.
func otherValue(
	t *testing.T, m protoreflect.Message, f protoreflect.FieldDescriptor,
) protoreflect.Value {
	switch {
	case f.IsList() && f.Kind() == protoreflect.MessageKind:
		list := m.NewField(f).List()
		list.Append(list.NewElement())
		return protoreflect.ValueOfList(list)
	case f.Kind() == protoreflect.MessageKind:
		return m.NewField(f)
	case f.Kind() == protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte("x"))
	case f.Kind() == protoreflect.BoolKind:
		return protoreflect.ValueOfBool(true)
	case f.Kind() == protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(1)
	}
	require.Equal(t, protoreflect.Int64Kind, f.Kind(), "%s is of a new kind", f.FullName())
	return protoreflect.ValueOfInt64(7)
}

func anyResult[T any](parse func([]byte) (T, bool)) func([]byte) (any, bool) {
	return func(b []byte) (any, bool) { return parse(b) }
}

// The decoders skip the fields that they do not know. So a newer version of etcd's API could bring
// a filter that the server ignores in silence.
func TestTheDecodersReadEachFieldOfEtcdsRequests(t *testing.T) {
	for _, c := range []struct {
		empty proto.Message
		parse func([]byte) (any, bool)
	}{
		{&pb.PutRequest{}, anyResult(ParsePut)},
		{&pb.RangeRequest{}, anyResult(ParseRangeRequest)},
		{&pb.DeleteRangeRequest{}, anyResult(ParseDelete)},
		{&pb.TxnRequest{}, anyResult(ParseTxn)},
		{&pb.Compare{}, anyResult(parseCompare)},
		{&pb.RequestOp{}, func(b []byte) (any, bool) {
			return parseOp(b, new([]PutRequest), 1, 1)
		}},
		{&pb.LeaseKeepAliveRequest{}, anyResult(ParseLeaseID)},
	} {
		fields := c.empty.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			field, m := fields.Get(i), c.empty.ProtoReflect().New()
			parse := func() any {
				b, err := proto.Marshal(m.Interface())
				require.NoError(t, err)
				got, ok := c.parse(b)
				require.True(t, ok, field.FullName())
				return got
			}
			if compare, ok := m.Interface().(*pb.Compare); ok && field.ContainingOneof() != nil {
				// An operand counts only with its target. Both lists have the same order.
				compare.Target = pb.Compare_CompareTarget(i - fields.ByName("version").Index())
			}
			without := parse()
			m.Set(field, otherValue(t, m, field))
			require.NotEqual(t, without, parse(), "%s is ignored", field.FullName())
		}
	}
}
