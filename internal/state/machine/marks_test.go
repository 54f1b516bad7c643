package machine

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/marks"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

func TestMarksOutliveARestartACompactionAndANewMember(t *testing.T) {
	r, mark := newRepeater(t, 100), changemark.New(changemark.Move)
	marked := func(kind wire.Kind, m proto.Message) int64 {
		return r.apply(kind, mark.Append(mustMarshal(t, m))).Rev
	}
	first := marked(wire.KindTxn, &pb.TxnRequest{Success: []*pb.RequestOp{putOp("a")}})
	r.apply(wire.KindPut, mustMarshal(t, putOf("other", 0)))
	marked(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("missing")})
	r.addMember()
	r.open()
	last := marked(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("a")})
	r.apply(wire.KindCompaction, mustMarshal(t, &pb.CompactionRequest{Revision: last}))
	r.open()
	from := marks.Sender{Mark: mark}
	require.Equal(t, marks.List{{Revision: first, First: first, Sender: from},
		{Revision: first + 2, First: first, Sender: from}}, r.m.View().Marks,
		"a request that changes nothing must not mark the revision before it")
}
