package wire

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/requestfields"
)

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
		all := c.empty.ProtoReflect().Descriptor().Fields()
		for i := range all.Len() {
			field, m := all.Get(i), c.empty.ProtoReflect().New()
			parse := func() any {
				b, err := proto.Marshal(m.Interface())
				require.NoError(t, err)
				got, ok := c.parse(b)
				require.True(t, ok, field.FullName())
				return got
			}
			if compare, ok := m.Interface().(*pb.Compare); ok && field.ContainingOneof() != nil {
				// An operand counts only with its target. Both lists have the same order.
				compare.Target = pb.Compare_CompareTarget(i - all.ByName("version").Index())
			}
			without := parse()
			m.Set(field, requestfields.OtherValue(t, m, field))
			require.NotEqual(t, without, parse(), "%s is ignored", field.FullName())
		}
	}
}
