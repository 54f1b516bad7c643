package machine

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// applyOne applies a command as the next entry.
func applyOne(t *testing.T, m *Machine, k wire.Kind, msg proto.Message) {
	index := m.Applied() + 1
	c := wire.Command{ID: index, Kind: k, Body: mustMarshal(t, msg)}
	e := &raftpb.Entry{Index: &index, Term: new(uint64(1)), Data: wire.AppendCommand(nil, &c)}
	require.NoError(t, m.Apply([]*raftpb.Entry{e}, &Effects{}))
}

// A large deletion leaves its keys attached to their leases for a while. No answer shows that.
func TestLargeDeletionOfLeasedKeys(t *testing.T) {
	m, err := Open(Config{Keyspace: mvcc.Options{LargeDeletion: 100}}, mem.New())
	require.NoError(t, err)
	put := func(key string, lease int64) {
		applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: []byte(key), Lease: lease})
	}
	fill := func() {
		applyOne(t, m, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 9})
		for i := range 2000 {
			put(fmt.Sprintf("%04d", i), 1)
		}
	}
	fill()
	applyOne(t, m, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 2, TTL: 9})
	before := m.View()
	applyOne(t, m, wire.KindDeleteRange,
		&pb.DeleteRangeRequest{Key: []byte("0001"), RangeEnd: []byte("2")})
	require.Greater(t, len(m.leases.Peek().Keys(1)), 1900, "the deletion has visited its keys")
	require.Equal(t, []string{"0000"}, m.View().Leases.Keys(1))
	require.Len(t, before.Leases.Keys(1), 2000)

	put("0500", 0)
	put("1000", 1)
	put("1500", 2)
	require.Equal(t, []string{"0000", "1000"}, m.View().Leases.Keys(1))
	applyOne(t, m, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1})
	require.Equal(t, 2, m.View().KV.Keys())
	require.Equal(t, []string{"1500"}, m.View().Leases.Keys(2))

	fill() // the same ID again
	put("0700x", 2)
	applyOne(t, m, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1})
	require.Greater(t, len(m.leases.Peek().Keys(1)), 1500, "the revoke has visited its keys")
	require.Equal(t, 1, m.View().KV.Keys())
	for m.IndexDue(false) {
		_, err := m.IndexStep(100, false)
		require.NoError(t, err)
	}
	require.Empty(t, m.leases.Peek().Keys(1))
	require.Equal(t, []string{"0700x"}, m.View().Leases.Keys(2))
}

// Each slab keeps some of its records, so none becomes free by itself.
func TestIndexStepsFreeSparseMemory(t *testing.T) {
	m, err := Open(Config{Keyspace: mvcc.Options{Memory: 16 << 20, LargeDeletion: 100}}, mem.New())
	require.NoError(t, err)
	for i := range 5000 {
		applyOne(t, m, wire.KindPut,
			&pb.PutRequest{Key: fmt.Appendf(nil, "%d/%d", i%10, i), Value: make([]byte, 500)})
	}
	before := m.View().KV.Memory().Values
	applyOne(t, m, wire.KindDeleteRange,
		&pb.DeleteRangeRequest{Key: []byte("1"), RangeEnd: []byte("a")})
	for m.IndexDue(false) {
		_, err := m.IndexStep(100, false)
		require.NoError(t, err)
	}
	require.Less(t, m.View().KV.Memory().Values, before/4)
}

// The range of a lease may have as many keys as the lease, because deleted keys are still attached.
func TestARevokeDeletesOnlyItsOwnKeys(t *testing.T) {
	m, err := Open(Config{Keyspace: mvcc.Options{LargeDeletion: 100}}, mem.New())
	require.NoError(t, err)
	put := func(prefix string, keys int, lease int64) {
		for i := range keys {
			applyOne(t, m, wire.KindPut,
				&pb.PutRequest{Key: fmt.Appendf(nil, "%s%04d", prefix, i), Lease: lease})
		}
	}
	applyOne(t, m, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 9})
	applyOne(t, m, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 2, TTL: 9})
	put("a", 500, 1)
	put("b", 50, 1)
	put("d", 1, 1)
	put("e", 50, 2)
	put("f", 1, 0)
	applyOne(t, m, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 2})
	require.Equal(t, 552, m.View().KV.Keys())

	applyOne(t, m, wire.KindDeleteRange,
		&pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b")})
	require.True(t, m.kv.Sweeping())
	const others = 300
	put("c", others, 0)
	applyOne(t, m, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1})
	require.Equal(t, others+1, m.View().KV.Keys())
}

// A user needs no permission for the deleted keys of a lease, whether they are still attached or
// not. Otherwise members would disagree.
func TestDeletedKeysOfALeaseNeedNoPermission(t *testing.T) {
	for _, large := range []int{2, math.MaxInt} {
		m, err := Open(Config{Keyspace: mvcc.Options{LargeDeletion: large}}, mem.New())
		require.NoError(t, err)
		l := &limited{t: t, m: m}
		must := func(k wire.Kind, q proto.Message) { require.NoError(t, l.v3(k, q)) }
		as := func(user string) {
			l.who = auth.Identity{User: user, Revision: m.View().Auth.Revision}
		}
		must(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 9})
		for i := range 500 {
			must(wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, "secret%d", i), Lease: 1})
		}
		must(wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: "ann"})
		must(wire.KindAuthRoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{Name: "ann",
			Perm: &authpb.Permission{PermType: authpb.Permission_WRITE, Key: []byte("mine")}})
		for _, u := range []string{"root", "ann"} {
			must(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: u})
			must(wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{User: u, Role: u})
		}
		must(wire.KindAuthEnable, &pb.AuthEnableRequest{})
		put, revoke := &pb.PutRequest{Key: []byte("mine"), Lease: 1}, &pb.LeaseRevokeRequest{ID: 1}
		as("ann")
		require.Equal(t, wire.ErrPermissionDenied, l.v3(wire.KindPut, put))
		require.Equal(t, wire.ErrPermissionDenied, l.v3(wire.KindLeaseRevoke, revoke))
		as("root")
		must(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("s"), RangeEnd: []byte("t")})
		as("ann")
		must(wire.KindPut, put)
		must(wire.KindLeaseRevoke, revoke)
		require.Zero(t, m.View().KV.Keys())
	}
}

// batchSizes is an engine that notes the size of its largest batch.
type batchSizes struct {
	*mem.Engine
	largest int
}

func (e *batchSizes) Commit(b engine.Batch) error {
	e.largest = max(e.largest, b.Bytes())
	return e.Engine.Commit(b)
}

func TestSmallEntriesThatWriteMuchAreCommittedInParts(t *testing.T) {
	eng := &batchSizes{Engine: mem.New()}
	m, err := Open(Config{}, eng)
	require.NoError(t, err)
	key := []byte("k")
	applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: key, Value: make([]byte, 1<<20)})
	c, err := wire.MessageCommand(1, wire.KindPut, &pb.PutRequest{Key: key, IgnoreValue: true})
	require.NoError(t, err)
	var entries []*raftpb.Entry
	for i := range uint64(20) {
		entries = append(entries,
			&raftpb.Entry{Index: new(2 + i), Data: wire.AppendCommand(nil, c)})
	}
	require.NoError(t, m.Apply(entries, &Effects{}))
	require.Less(t, eng.largest, commitBytes+1<<20)
	m, err = Open(Config{}, eng)
	require.NoError(t, err)
	require.EqualValues(t, 21, m.Applied())
	require.EqualValues(t, 21, m.View().KV.Get("k").Meta().Version)
}

// unscannable is an engine whose scans fail while damaged is set.
type unscannable struct {
	engine.Engine
	damaged bool
}

func (e *unscannable) Scan(s engine.Space, lo, hi []byte, fn func(k, v []byte) bool) error {
	if e.damaged {
		return errors.New("wrong checksum")
	}
	return e.Engine.Scan(s, lo, hi, fn)
}

// A member that has failed cannot be healed, and all writes wait for a step.
func TestTheStepsAfterAStartReadNoValues(t *testing.T) {
	cfg, eng := Config{Keyspace: mvcc.Options{SaveAfter: 10}}, &unscannable{Engine: mem.New()}
	steps := func(m *Machine) {
		for m.IndexDue(true) {
			_, err := m.IndexStep(100, true)
			require.NoError(t, err)
		}
	}
	m, err := Open(cfg, eng)
	require.NoError(t, err)
	for i := range 100 {
		applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: []byte{byte(i)}, Value: make([]byte, 999)})
	}
	steps(m)
	m, err = Open(cfg, eng)
	require.NoError(t, err)
	eng.damaged = true
	steps(m)
	scan := m.TakeWarming()
	_, err = scan.Read(m.View().KV, 100)
	require.Error(t, err)
	require.True(t, scan.Done())
}
