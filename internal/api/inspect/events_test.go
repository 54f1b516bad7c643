package inspect

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestEventsAreMerged: a batch counts all changes, also those that the feed has forgotten, and has
// the newest of them.
func TestEventsAreMerged(t *testing.T) {
	m := apitest.NewMember(t)
	s := New(Config{Member: m})
	put := func(key string) {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: []byte("12345")})
	}
	put("a/before")
	next, leave := s.feed.join(m.Hub())
	_, leaveToo := s.feed.join(m.Hub())
	e := &events{s: s, next: next, q: &inspectpb.EventsRequest{
		Ranges: []*inspectpb.Interval{{Key: []byte("a/"), RangeEnd: []byte("a0")}}}}
	require.NoError(t, e.check(t.Context()))
	batch := func() *inspectpb.EventBatch {
		b, err := e.batch(t.Context())
		require.NoError(t, err)
		require.Equal(t, m.KV().Rev(), b.Revision)
		return b
	}
	require.Zero(t, batch().Count)

	put("a/x")
	put("b/x")
	m.Command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("a/x")})
	b := batch()
	require.EqualValues(t, 2, b.Count)
	require.True(t, b.Changes[0].Created)
	require.EqualValues(t, 5, b.Changes[0].Size)
	require.True(t, b.Changes[1].Deleted)
	require.NotZero(t, b.Changes[1].Time)

	const many = 3 * feedChanges
	for i := range many {
		put(fmt.Sprintf("%c/%d", 'a'+i%2, i))
	}
	require.LessOrEqual(t, len(s.feed.changes), 2*feedChanges)
	require.Greater(t, s.feed.from, e.next, "the feed has forgotten some changes")
	b = batch()
	require.EqualValues(t, many/2, b.Count)
	require.Len(t, b.Changes, newest)
	require.Equal(t, fmt.Sprintf("a/%d", many-2), string(b.Changes[newest-1].Key))

	e.next = 2
	m.Command(wire.KindCompaction, &pb.CompactionRequest{Revision: 10})
	require.True(t, batch().Compacted)
	require.False(t, batch().Compacted)

	leave()
	put("a/y")
	require.EqualValues(t, 1, batch().Count, "another call still needs the feed")
	leaveToo()
	require.Empty(t, s.feed.changes)
}

func TestEventsSayHowAKeyHasEnded(t *testing.T) {
	m := apitest.NewMember(t)
	s := New(Config{Member: m})
	next, leave := s.feed.join(m.Hub())
	defer leave()
	e := &events{s: s, next: next, q: &inspectpb.EventsRequest{
		Ranges: []*inspectpb.Interval{{Key: []byte("a")}}}}
	require.NoError(t, e.check(t.Context()))
	for range 2 {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("a")})
		m.Command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("a")})
	}
	m.Command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 60})
	m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("a"), Lease: 1})
	m.Command(wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1})

	b, err := e.batch(t.Context())
	require.NoError(t, err)
	var endings []inspectpb.Version_Ending
	for _, c := range b.Changes {
		endings = append(endings, c.Ending)
	}
	require.Equal(t, "[UNKNOWN DELETED UNKNOWN DELETED UNKNOWN LEASE_ENDED]", fmt.Sprint(endings))
}

func TestEventsLoseTheMirrorWhenItCloses(t *testing.T) {
	m := apitest.NewMember(t)
	m.PutV2(machine.MirrorRecord, "m")
	e := &events{s: newServer(m), q: &inspectpb.EventsRequest{Ranges: []*inspectpb.Interval{{}}}}
	require.NoError(t, e.check(t.Context()))
	require.True(t, e.keys[0].has("m/key"))

	m.PutV2(access.V2EnabledRecord, "true")
	require.NoError(t, e.check(t.Context()))
	require.False(t, e.keys[0].has("m/key"))
	require.True(t, e.keys[0].has("other"))
}

func TestEventsAfterAHealToALowerRevision(t *testing.T) {
	m := apitest.NewMember(t)
	s := New(Config{Member: m})
	m.Hub().Jump(9) // the revision before the heal
	next, leave := s.feed.join(m.Hub())
	defer leave()
	e := &events{s: s, next: next, q: &inspectpb.EventsRequest{
		Ranges: []*inspectpb.Interval{{Key: []byte("a"), RangeEnd: []byte("b")}}}}
	require.NoError(t, e.check(t.Context()))
	m.Hub().Jump(1)
	for _, first := range []bool{true, false} {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("a")})
		b, err := e.batch(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, 1, b.Count)
		require.Equal(t, m.KV().Rev(), b.Revision)
		require.Equal(t, first, b.Compacted)
	}
}
