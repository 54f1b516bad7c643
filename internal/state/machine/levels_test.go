package machine

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// trio is the machine of one of three members.
type trio struct {
	*Machine
	t *testing.T
}

func newTrio(t *testing.T) trio {
	entries, err := cluster.BootstrapEntries([]cluster.Member{{ID: 1}, {ID: 2}, {ID: 3}})
	require.NoError(t, err)
	m, err := Open(Config{}, mem.New())
	require.NoError(t, err)
	require.NoError(t, m.Replay(entries))
	return trio{m, t}
}

func (m trio) reopened() trio {
	again, err := Open(Config{}, m.eng)
	require.NoError(m.t, err)
	return trio{again, m.t}
}

func (m trio) log(commands ...*wire.Command) (entries []*raftpb.Entry) {
	for i, c := range commands {
		entries = append(entries, &raftpb.Entry{Index: new(m.applied + 1 + uint64(i)),
			Term: new(uint64(2)), Data: wire.AppendCommand(nil, c)})
	}
	return entries
}

// do applies a command, and returns its refusal.
func (m trio) do(c *wire.Command) error {
	var eff Effects
	require.NoError(m.t, m.Apply(m.log(c), &eff))
	return eff.Results[0].Err
}

func (m trio) message(kind wire.Kind, q proto.Message) *wire.Command {
	c, err := wire.MessageCommand(1, kind, q)
	require.NoError(m.t, err)
	return c
}

func (m trio) digest() uint32 {
	sum, err := m.View().Digest(m.applied)
	require.NoError(m.t, err)
	return sum
}

func v2Entry(method, path, value string) *wire.Command {
	q := wire.V2Request{Method: method, Path: path, Val: value}
	return &wire.Command{ID: 1, Kind: wire.KindV2, Body: q.Append(nil)}
}

func rangeEntry(body []byte) *wire.Command {
	return &wire.Command{Kind: wire.KindRange, Body: body}
}

func TestUnknownCommandInARangeStops(t *testing.T) {
	for name, c := range map[string]*wire.Command{
		"field": rangeEntry(wire.AppendString(nil, 70002, "x")),
		"key":   rangeEntry(wire.AppendString(nil, 1, "cairn/next")),
		"path":  v2Entry(wire.V2Put, "/3/next", "x"),
		"write": {Kind: wire.KindV2, Body: RepeatBody(77, []byte("x"))},
	} {
		m := newTrio(t)
		require.NoError(t, m.do(rangeEntry(nil)))
		require.NoError(t, m.do(rangeEntry(wire.AppendString(nil, 1, "a key of a client"))))
		require.NoError(t, m.do(rangeEntry(StartRequests(m.View().Cluster))))
		require.False(t, Known(c), name)
		var unknown *UnknownEntryError
		require.ErrorAs(t, m.Replay(m.log(c)), &unknown, name)
		require.Equal(t, m.applied+1, unknown.Index)
	}
}

func TestDigestCoversEachTable(t *testing.T) {
	m := newTrio(t)
	rule := limits.Rule{Target: limits.Target{Kind: limits.Prefix, Name: []byte("q")}, MaxKeys: 1}
	at := map[uint32]uint64{m.digest(): m.applied}
	for i, c := range []*wire.Command{
		v2Entry(wire.V2Put, "/1/dir/a", "1"),
		v2Entry(wire.V2Put, "/1/dir/a", "2"),
		v2Entry(wire.V2Put, "/2/users/u", "{}"),
		m.message(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 100}),
		m.message(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 2, TTL: 100}),
		m.message(wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1}),
		v2Entry(wire.V2Delete, "/1/dir/a", ""),
		v2Entry(wire.V2Put, LimitsRecord, string(rule.Append(nil))),
		m.message(wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: "r"}),
		m.message(wire.KindAuthRoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{Name: "r",
			Perm: &authpb.Permission{Key: []byte("k")}}),
		m.message(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: "u",
			Options: &authpb.UserAddOptions{NoPassword: true}}),
		m.message(wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{User: "u", Role: "r"}),
	} {
		require.NoError(t, m.do(c), i)
		require.NotContains(t, at, m.digest(), i)
		require.Equal(t, m.digest(), m.reopened().digest(), i)
		at[m.digest()] = m.applied
	}
	for want, index := range at {
		got, err := m.View().Digest(index)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	_, err := m.View().Digest(m.applied + 1)
	require.ErrorIs(t, err, wire.ErrFutureRev)
	_, err = m.reopened().View().Digest(m.applied - 1)
	require.ErrorIs(t, err, wire.ErrCompacted)
	require.Equal(t, uint32(0x40947090), m.digest(), "members of level 2 expect this digest")
}

func TestCorruptMinorityStopsWritesOnlyBesideEtcd(t *testing.T) {
	m := newTrio(t)
	put := m.message(wire.KindPut, &pb.PutRequest{Key: []byte("k")})
	require.NoError(t, m.do(m.message(wire.KindAlarm, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: 3, Alarm: pb.AlarmType_CORRUPT})))
	require.NoError(t, m.do(put))

	alarm := m.View().Alarms[0]
	require.True(t, m.View().Concerns(alarm, 3))
	require.False(t, m.View().Concerns(alarm, 1), "the others stay ready")

	require.NoError(t, m.do(rangeEntry(BesideEtcd())))
	require.True(t, m.View().Concerns(alarm, 1))
	require.ErrorIs(t, m.do(put), wire.ErrCorrupt)
	m = m.reopened()
	require.ErrorIs(t, m.do(put), wire.ErrCorrupt)

	require.NoError(t, m.do(rangeEntry(StartRequests(m.View().Cluster))))
	require.NoError(t, m.do(rangeEntry(BesideEtcd())), "it comes too late")
	require.NoError(t, m.do(put))
	require.NoError(t, m.reopened().do(put))

	m = newTrio(t)
	require.NoError(t, m.ReceivedFromEtcd())
	require.True(t, m.reopened().View().BesideEtcd)
}

// withoutRange returns a v2 request in the form of level 0.
func withoutRange(t *testing.T, data []byte) []byte {
	c, err := wire.ParseCommand(data)
	require.NoError(t, err)
	b := protowire.AppendTag(nil, protowire.Number(wire.KindV2), protowire.BytesType)
	header, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: c.ID}})
	require.NoError(t, err)
	return append(protowire.AppendBytes(b, c.Body), header...)
}

// The name of an in-order key depends on the indexes that changes of the cluster have taken.
func TestLogOfLevel0KeepsItsV2Indexes(t *testing.T) {
	for name, level0 := range map[string]bool{"00000000000000000007": true,
		"00000000000000000005": false} {
		m := newTrio(t)
		entries := m.log(v2Entry(wire.V2Put, "/1/a", "1"),
			m.message(wire.KindClusterVersionSet,
				&membershippb.ClusterVersionSetRequest{Ver: "3.7.0"}),
			m.message(wire.KindMemberAttrSet,
				&membershippb.ClusterMemberAttrSetRequest{Member_ID: 1}),
			v2Entry(wire.V2Post, "/1/queue", "job"))
		if level0 {
			entries[0].Data = withoutRange(t, entries[0].Data)
			entries[3].Data = withoutRange(t, entries[3].Data)
		}
		require.NoError(t, m.Replay(cluster.FromOldLog(entries)))
		_, err := m.View().Tree.Get("/queue/" + name)
		require.NoError(t, err)
	}
}
