package integrity

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// rig is the checker of member 1 of three cairns, with a state that a test can change.
type rig struct {
	*Checker
	t  *testing.T
	m  *machine.Machine
	me Self
	// alter changes a reply. Without it, each member has the data of this one.
	alter    func(*poll.Reply)
	proposed []*pb.AlarmRequest
	events   []any
}

func newRig(t *testing.T, cfg Config) *rig {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	entries, err := cluster.BootstrapEntries([]cluster.Member{
		{ID: 1, PeerURLs: []string{"http://a:1"}},
		{ID: 2, PeerURLs: []string{"http://b:1"}},
		{ID: 3, PeerURLs: []string{"http://c:1"}},
	})
	require.NoError(t, err)
	require.NoError(t, m.Replay(entries))

	r := &rig{t: t, m: m, me: checker(t, cfg).Self(), alter: func(*poll.Reply) {}}
	r.me.View = m.View()
	r.me.Peers = []roster.Peer{{ID: 2, Cairn: true, Active: true, Level: wire.CurrentLevel},
		{ID: 3, Cairn: true, Active: true, Level: wire.CurrentLevel}}
	cfg.ID = 1
	r.Checker = NewChecker(cfg, Member{Self: func() Self { return r.me }, Polls: new(poll.Polls),
		Report:  func(event any) { r.events = append(r.events, event) },
		Propose: func(_ uint64, a *pb.AlarmRequest) { r.proposed = append(r.proposed, a) }})
	return r
}

func (r *rig) withEtcd() *rig {
	r.me.Peers[1] = roster.Peer{ID: 3, Etcd: true, Active: true}
	return r
}

func (r *rig) applyEntry(kind raftpb.EntryType, data []byte) {
	require.NoError(r.t, r.m.Replay([]*raftpb.Entry{{Type: kind.Enum(),
		Index: new(r.m.Applied() + 1), Term: new(uint64(1)), Data: data}}))
	r.me.View = r.m.View()
}

func (r *rig) apply(kind wire.Kind, request proto.Message) {
	c, err := wire.MessageCommand(1, kind, request)
	require.NoError(r.t, err)
	r.applyEntry(raftpb.EntryNormal, wire.AppendCommand(nil, c))
}

func (r *rig) put() { r.apply(wire.KindPut, &pb.PutRequest{Key: []byte("k")}) }

func (r *rig) raise(id cluster.ID) { r.apply(wire.KindAlarm, Alarm(pb.AlarmRequest_ACTIVATE, id)) }

func (r *rig) remove(id uint64) {
	data, err := proto.Marshal(&raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode.Enum(),
		NodeId: new(id)})
	require.NoError(r.t, err)
	r.applyEntry(raftpb.EntryConfChange, data)
}

// putAndCompact finishes a compaction. Only the first one of a rig computes its hash.
func (r *rig) putAndCompact() {
	r.put()
	r.apply(wire.KindCompaction, &pb.CompactionRequest{Revision: r.me.View.KV.Rev()})
	require.NoError(r.t, r.m.PrepareCompaction(func(v engine.View) engine.View { return v })())
	_, done, err := r.m.CompactStep(10)
	require.NoError(r.t, err)
	require.True(r.t, done)
	r.me.View = r.m.View()
}

// settle answers all questions, and returns how many of each kind member 2 has got.
func (r *rig) settle(now time.Duration) map[poll.QuestionKind]int {
	asked := map[poll.QuestionKind]int{}
	for open := r.Polls.Unsent(nil); len(open) > 0; open = r.Polls.Unsent(open[1:]) {
		q := open[0]
		a := poll.Reply{Question: q, Hash: machine.KVHash{Hash: 7, CompactRev: q.CompactRev}}
		a.Digest, _ = r.me.View.DigestReport(q.Since, q.Index)
		if q.Kind == poll.AskReached {
			a.Err = wire.ErrFutureRev
		}
		r.alter(&a)
		if q.To == 2 {
			asked[q.Kind]++
		}
		r.Polls.Replied(now, a)
	}
	return asked
}

// leadFor calls the checker of a leader twice a minute, and counts as settle does.
func (r *rig) leadFor(from, to time.Duration) map[poll.QuestionKind]int {
	asked := map[poll.QuestionKind]int{}
	for now := from; now <= to; now += 30 * time.Second {
		r.CompareRegularly(now, true)
		for kind, n := range r.settle(now) {
			asked[kind] += n
		}
	}
	return asked
}

func memberThreeIsDown(a *poll.Reply) {
	if a.To == 3 {
		*a = poll.Reply{Question: a.Question, Err: io.EOF}
	}
}
