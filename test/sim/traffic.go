package sim

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// background repeatedly calls do with a random member, after random delays. No client waits for the
// results, but the checks compare them on all members.
func (s *system) background(minDelay, maxDelay time.Duration, do func(m *member)) {
	if s.settling {
		return
	}
	s.w.after(s.w.between(minDelay, maxDelay), func() {
		s.background(minDelay, maxDelay, do)
		if m := s.randomMember(nil); m != nil && !s.settling {
			m.enter(m.life, func() error {
				do(m)
				return m.pump()
			})
		}
	})
}

// compact proposes a compaction.
func (s *system) compact(m *member) {
	rev := s.truth.machine.View().KV.Rev() - s.w.rng.Int64N(30)
	m.propose(wire.KindCompaction, &pb.CompactionRequest{Revision: rev}, nil)
}

// lock creates a key or deletes it. Mostly there is none.
func (s *system) lock(m *member) {
	if key := []byte("lock"); s.w.chance(30) {
		m.propose(wire.KindPut, &pb.PutRequest{Key: key}, nil)
	} else {
		m.propose(wire.KindDeleteRange, marked(m, &pb.DeleteRangeRequest{Key: key}), nil)
	}
}

// readPast proposes a transaction that writes and then reads an old revision. The machine has to
// commit its present batch before it can read that revision.
func (s *system) readPast(m *member) {
	rev := s.truth.machine.View().KV.Rev() - s.w.rng.Int64N(5)
	past := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), Revision: max(rev, 1)}
	m.propose(wire.KindTxn, marked(m, &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("look"),
			Value: []byte("seen")}}},
		{Request: &pb.RequestOp_RequestRange{RequestRange: past}}}}), nil)
}

// marked makes the requests of one life of a member one change. The hash of the state has the
// marks, so all members must agree on them, also after a snapshot or a restart.
func marked(m *member, request proto.Message) proto.Message {
	mark := changemark.Mark{ID: uint64(m.life), Command: changemark.Load}
	request.ProtoReflect().SetUnknown(mark.Append(nil))
	return request
}
