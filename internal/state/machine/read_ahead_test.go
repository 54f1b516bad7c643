package machine

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// loggedReads is an engine that lists the keys of its single reads.
type loggedReads struct {
	*mem.Engine
	keys []string
}

func (e *loggedReads) Record(key []byte) ([]byte, bool, error) {
	value, ok, err := e.Engine.Record(key)
	e.keys = append(e.keys, wire.KV(value).Key())
	return value, ok, err
}

func TestReadingAheadReadsWhatApplyReads(t *testing.T) {
	value := make([]byte, 100)
	equal := func(key string) *pb.Compare {
		return &pb.Compare{Key: []byte(key), Target: pb.Compare_VALUE,
			TargetUnion: &pb.Compare_Value{Value: value}}
	}
	keep := func(key string) []*pb.RequestOp {
		put := &pb.PutRequest{Key: []byte(key), IgnoreValue: true}
		return []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}}
	}
	nested := &pb.TxnRequest{Compare: []*pb.Compare{equal("a")}, Success: keep("b"),
		Failure: keep("c")}
	for _, c := range []struct {
		txn  *pb.TxnRequest
		want []string
	}{
		{&pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("a"), Target: pb.Compare_MOD}}}, nil},
		{&pb.TxnRequest{Compare: []*pb.Compare{equal("a"), equal("c")}}, []string{"a", "c"}},
		{&pb.TxnRequest{Success: keep("b")}, []string{"b"}},
		{&pb.TxnRequest{Success: []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestTxn{RequestTxn: nested}}}}, []string{"a", "b"}},
	} {
		eng := &loggedReads{Engine: mem.New()}
		m, err := Open(Config{Keyspace: mvcc.Options{Recent: 1}}, eng)
		require.NoError(t, err)
		for _, key := range []string{"a", "b", "c"} {
			applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: value})
		}
		body, err := proto.Marshal(c.txn)
		require.NoError(t, err)
		ReadAhead(m.View().KV, wire.KindTxn, body)
		require.Equal(t, c.want, eng.keys)
		eng.keys = nil
		applyOne(t, m, wire.KindTxn, c.txn)
		require.Equal(t, c.want, eng.keys)
	}
}
