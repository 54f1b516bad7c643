// Package apitest is a member for tests of the HTTP pages: a state machine in memory, without a log
// and without other members.
package apitest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Member is a member over a state machine in memory. The test sets its fields.
type Member struct {
	T       *testing.T
	Machine *machine.Machine
	Index   uint64     // of the last entry
	ID      cluster.ID // of this member
	Lead    cluster.ID // the leader
	ReadErr error      // result of Read
	Failure error      // result of Failed
	hub     *watch.Hub
}

// NewMember makes the only member of a cluster.
func NewMember(t *testing.T) *Member {
	m, err := machine.Open(machine.Config{MaxLearners: 1}, mem.New())
	require.NoError(t, err)
	b := &Member{T: t, Machine: m, ID: 0xa1, Lead: 0xa1}
	b.hub = watch.NewHub(b, m.View().KV.Rev(), 2)
	entries, err := cluster.BootstrapEntries(
		[]cluster.Member{{ID: b.ID, PeerURLs: []string{"http://127.0.0.1:1"}}})
	require.NoError(t, err)
	b.Apply(entries...)
	return b
}

// Apply applies entries.
func (b *Member) Apply(entries ...*raftpb.Entry) {
	for _, e := range entries {
		b.Index++
		e.Index, e.Term = &b.Index, new(uint64(1))
		done := new(machine.Effects)
		require.NoError(b.T, b.Machine.Apply([]*raftpb.Entry{e}, done))
		b.hub.Publish(b.View().KV.Rev(), done.Changes)
	}
}

// Command applies a command.
func (b *Member) Command(k wire.Kind, m proto.Message) {
	c, err := wire.MessageCommand(1, k, m)
	require.NoError(b.T, err)
	b.Apply(&raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Data: wire.AppendCommand(nil, c)})
}

// PutV2 sets a path of the v2 tree.
func (b *Member) PutV2(path, value string) {
	q := wire.V2Request{Method: wire.V2Put, Path: path, Val: value}
	c := wire.Command{ID: 1, Kind: wire.KindV2, Body: q.Append(nil)}
	b.Apply(&raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Data: wire.AppendCommand(nil, &c)})
}

// Alarm raises an alarm of this member.
func (b *Member) Alarm(t pb.AlarmType) {
	b.Command(wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
		MemberID: uint64(b.ID), Alarm: t})
}

// Agree sets the version of the cluster.
func (b *Member) Agree(version string) {
	b.Command(wire.KindClusterVersionSet, &membershippb.ClusterVersionSetRequest{Ver: version})
}

// BecomeLearner adds a learner to the cluster and makes it this member.
func (b *Member) BecomeLearner() {
	id := uint64(0xb2)
	cc, err := proto.Marshal(&raftpb.ConfChange{Type: raftpb.ConfChangeAddLearnerNode.Enum(),
		NodeId:  &id,
		Context: []byte(`{"id":178,"peerURLs":["http://127.0.0.1:2"],"isLearner":true}`)})
	require.NoError(b.T, err)
	b.Apply(&raftpb.Entry{Type: raftpb.EntryConfChange.Enum(), Data: cc})
	b.ID = cluster.ID(id)
}

// View and the methods below are what HTTP pages ask a member.
func (b *Member) View() *machine.View { return b.Machine.View() }

func (b *Member) Read(context.Context) error    { return b.ReadErr }
func (b *Member) Failed() error                 { return b.Failure }
func (b *Member) DatabaseFull() bool            { return false }
func (b *Member) DiskFull() bool                { return false }
func (b *Member) MemberID() cluster.ID          { return b.ID }
func (b *Member) ClusterID() cluster.ID         { return 0xc1 }
func (b *Member) Hub() *watch.Hub               { return b.hub }
func (b *Member) KV() mvcc.View                 { return b.View().KV }
func (b *Member) Leader() cluster.ID            { return b.Lead }
func (b *Member) IsLeader() bool                { return b.Lead == b.ID }
func (b *Member) Committed() uint64             { return b.Index }
func (b *Member) RequestTimeout() time.Duration { return time.Second }

// Users returns the users of the v3 API of a member. They have no tokens.
func Users(view func() *machine.View, read func(context.Context) error,
	pw *password.Checker) *access.Users {
	tokens, err := token.New(token.Config{})
	if err != nil {
		panic(err) // there are no options that could be wrong
	}
	return access.New(func() *auth.View { return view().Auth }, read, tokens, pw)
}
