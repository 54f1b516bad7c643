package machine

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// repeater applies writes with request IDs. After each write it opens the machine again, so that
// all tests also show that the table is stored.
type repeater struct {
	t     *testing.T
	eng   *mem.Engine
	m     *Machine
	index uint64
	keep  int
}

func newRepeater(t *testing.T, keep int) *repeater {
	r := &repeater{t: t, eng: mem.New(), keep: keep}
	r.open()
	r.apply(wire.KindRange, StartRequests(r.m.View().Cluster))
	require.True(t, r.m.View().Repeats)
	r.apply(wire.KindPut, mustMarshal(t, putOf("first", 0))) // the table covers later revisions
	return r
}

func (r *repeater) open() {
	var err error
	r.m, err = Open(Config{KeepRequests: r.keep}, r.eng)
	require.NoError(r.t, err)
}

func (r *repeater) apply(kind wire.Kind, body []byte) Result {
	r.index++
	c := wire.AppendCommand(nil, &wire.Command{ID: r.index, Kind: kind, Body: body})
	return r.entry(&raftpb.Entry{Index: &r.index, Term: new(uint64(1)), Data: c})
}

func (r *repeater) entry(e *raftpb.Entry) Result {
	var eff Effects
	require.NoError(r.t, r.m.Apply([]*raftpb.Entry{e}, &eff))
	r.open()
	return eff.Results[0]
}

// write applies a write that the client sends for the first time, or again.
func (r *repeater) write(id requestid.ID, again bool, m proto.Message) Result {
	body := id.Append(mustMarshal(r.t, m))
	kind := wire.KindPut
	switch m.(type) {
	case *pb.DeleteRangeRequest:
		kind = wire.KindDeleteRange
	case *pb.TxnRequest:
		kind = wire.KindTxn
	}
	if again {
		return r.apply(wire.KindV2, RepeatBody(kind, body))
	}
	return r.apply(kind, body)
}

func (r *repeater) addMember() {
	entries, err := cluster.BootstrapEntries(
		[]cluster.Member{{ID: 5, PeerURLs: []string{"http://a:1"}}})
	require.NoError(r.t, err)
	r.index++
	entries[0].Index = &r.index
	require.NoError(r.t, r.entry(entries[0]).Err)
}

func putOf(key string, lease int64) *pb.PutRequest {
	return &pb.PutRequest{Key: []byte(key), Lease: lease}
}

func putOp(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: putOf(key, 0)}}
}

func deleteOp(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{
		RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(key)}}}
}

// Whichever attempt comes first, the write takes effect once, and all attempts get the same answer.
func TestRepeatedWrites(t *testing.T) {
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{
		deleteOp("none"), putOp("a"), deleteOp("k"),
		{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{
			Compare: []*pb.Compare{{Key: []byte("none"), Target: pb.Compare_VERSION,
				TargetUnion: &pb.Compare_Version{Version: 1}}},
			Failure: []*pb.RequestOp{putOp("b")},
		}}},
	}}
	for _, m := range []proto.Message{putOf("k", 0), txn,
		&pb.DeleteRangeRequest{Key: []byte("k")}} {
		for _, attempts := range [][]bool{{false, true}, {true, false, true}} {
			r := newRepeater(t, 0)
			r.apply(wire.KindPut, mustMarshal(t, putOf("k", 0)))
			id := requestid.ID{Client: 1, Number: 1, Since: r.m.View().KV.Rev()}
			var first Result
			for i, again := range attempts {
				got := r.write(id, again, m)
				got.ID, got.Prev = 0, ""
				if i == 0 {
					first = got
					first.gets, first.otherOps = 0, 0 // the metrics count no repetition
					r.apply(wire.KindPut, mustMarshal(t, putOf("other", 0)))
					continue
				}
				require.Equal(t, first, got, "%v %v", m, attempts)
			}
		}
	}
}

func mustMarshal(t *testing.T, m proto.Message) []byte {
	b, err := proto.Marshal(m)
	require.NoError(t, err)
	return b
}

// The client does not rely on the refusal of a repeat, so the write may still take effect, once.
func TestRefusedWriteMayTakeEffectLater(t *testing.T) {
	r := newRepeater(t, 0)
	id := requestid.ID{Client: 1, Number: 1, Since: 2}
	require.Equal(t, wire.ErrLeaseNotFound, r.write(id, true, putOf("k", 7)).Err)
	require.NoError(t, r.apply(wire.KindLeaseGrant,
		mustMarshal(t, &pb.LeaseGrantRequest{ID: 7, TTL: 10})).Err)
	for _, again := range []bool{false, true, true} {
		require.NoError(t, r.write(id, again, putOf("k", 7)).Err)
	}
	require.EqualValues(t, 3, r.m.View().KV.Rev())
}

// Nobody gets the answer to a write of somebody else, or loses a write, because both have the same
// ID: a hostile client has chosen it, or two clients are copies of one virtual machine.
func TestTwoWritesWithOneID(t *testing.T) {
	r := newRepeater(t, 0)
	id := requestid.ID{Client: 1, Number: 1, Since: 2}
	del := &pb.DeleteRangeRequest{Key: []byte("k")}
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{putOp("a"), deleteOp("k")}}
	require.NoError(t, r.write(id, false, putOf("k", 0)).Err)
	for _, m := range []proto.Message{putOf("other", 0), del, txn} {
		for _, again := range []bool{false, true} {
			require.Equal(t, wire.ErrForgotten, r.write(id, again, m).Err, "%v", m)
		}
	}
	require.EqualValues(t, 3, r.m.View().KV.Rev())
}

// A client that comes from another cluster, or from the time before a backup was restored, knows a
// revision that says nothing about this one.
func TestRevisionOfAnotherCluster(t *testing.T) {
	r := newRepeater(t, 0)
	id := requestid.ID{Client: 1, Number: 1, Since: r.m.View().KV.Rev() + 1}
	require.Equal(t, wire.ErrForgotten, r.write(id, false, putOf("k", 0)).Err)
	require.Equal(t, wire.ErrForgotten, r.write(id, true, putOf("k", 0)).Err)
	id.Since--
	require.NoError(t, r.write(id, true, putOf("k", 0)).Err)
}

// If the condition of a txn did not hold, a repeat does not say that the write has taken effect.
// The client may send it again with a new ID, because no attempt with the old one takes effect any
// more.
func TestWriteWithoutChange(t *testing.T) {
	read := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{
		RequestRange: &pb.RangeRequest{Key: []byte("k")}}}
	create := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: []byte("k"), Target: pb.Compare_VERSION,
			TargetUnion: &pb.Compare_Version{}}},
		Success: []*pb.RequestOp{putOp("k")},
		Failure: []*pb.RequestOp{read},
	}
	for _, m := range []proto.Message{create, &pb.DeleteRangeRequest{Key: []byte("none")}} {
		r := newRepeater(t, 0)
		r.apply(wire.KindPut, mustMarshal(t, putOf("k", 0)))
		id := requestid.ID{Client: 1, Number: 1, Since: r.m.View().KV.Rev()}
		require.NoError(t, r.write(id, true, m).Err)
		r.apply(wire.KindDeleteRange, mustMarshal(t, &pb.DeleteRangeRequest{Key: []byte("k")}))
		r.apply(wire.KindPut, mustMarshal(t, putOf("none", 0)))
		rev := r.m.View().KV.Rev()
		for _, again := range []bool{false, true} {
			require.Equal(t, wire.ErrNoEffect, r.write(id, again, m).Err, "%v", m)
		}
		require.Equal(t, rev, r.m.View().KV.Rev())
		id.Number++
		require.NoError(t, r.write(id, false, m).Err)
		require.Equal(t, rev+1, r.m.View().KV.Rev())
	}
}

// Answers with records are not kept.
func TestAnswerThatIsNotKept(t *testing.T) {
	r := newRepeater(t, 0)
	read := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{
		RequestRange: &pb.RangeRequest{Key: []byte("k")}}}
	for n, m := range []proto.Message{
		&pb.PutRequest{Key: []byte("k")},
		&pb.PutRequest{Key: []byte("k"), PrevKv: true},
		&pb.TxnRequest{Success: []*pb.RequestOp{putOp("k"), read}},
		&pb.DeleteRangeRequest{Key: []byte("k"), PrevKv: true},
	} {
		id := requestid.ID{Client: 1, Number: uint64(n + 1), Since: 2}
		require.NoError(t, r.write(id, false, m).Err)
		want := error(wire.ErrAnswerLost)
		if n == 0 {
			want = nil
		}
		require.Equal(t, want, r.write(id, true, m).Err, "%v", m)
	}
}

// A new member may be an etcd, which carries out every attempt.
func TestMembersEndRepeats(t *testing.T) {
	r := newRepeater(t, 0)
	old := StartRequests(r.m.View().Cluster)
	id := requestid.ID{Client: 1, Number: 1, Since: 2}
	require.NoError(t, r.write(id, false, putOf("k", 0)).Err)
	r.addMember()
	require.False(t, r.m.View().Repeats)
	require.Equal(t, wire.ErrNoRepeats, r.write(id, true, putOf("k", 0)).Err)
	r.apply(wire.KindRange, old)
	require.False(t, r.m.View().Repeats, "a leader has seen other members")
	r.apply(wire.KindRange, StartRequests(r.m.View().Cluster))
	require.Equal(t, wire.ErrForgotten, r.write(id, true, putOf("k", 0)).Err)
}

// A first attempt is held up. Its repeat is answered, and then a new member ends the table.
func TestLateFirstAttempt(t *testing.T) {
	for name, restart := range map[string]bool{"no table": false, "a new table": true} {
		t.Run(name, func(t *testing.T) {
			r := newRepeater(t, 0)
			id := requestid.ID{Client: 1, Number: 1, Since: r.m.View().KV.Rev()}
			del := &pb.DeleteRangeRequest{Key: []byte("k")}
			request := id.Append(mustMarshal(t, del))
			kind, late, err := r.m.View().Carry(wire.KindDeleteRange, request, false)
			require.NoError(t, err)
			require.NoError(t, r.write(id, true, del).Err)

			r.addMember()
			_, _, err = r.m.View().Carry(wire.KindDeleteRange, request, false)
			require.Equal(t, wire.ErrNoRepeats, err, "it was held up before it reached a member")
			if restart {
				r.apply(wire.KindRange, StartRequests(r.m.View().Cluster))
			}
			other := requestid.ID{Client: 2, Number: 1}
			require.NoError(t, r.write(other, false, putOf("k", 0)).Err)
			require.Error(t, r.apply(kind, late).Err)
			require.Equal(t, 1, r.m.View().KV.Count(wire.ParseRange(del.Key, nil)))
		})
	}
}
