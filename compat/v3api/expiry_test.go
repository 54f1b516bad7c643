package v3api

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/testtime"
)

// TestExpiry: when a lease expires, its keys are deleted at one revision and in order, and not too
// early.
func TestExpiry(t *testing.T) {
	type seen struct {
		events *pb.WatchResponse
		left   *pb.RangeResponse
		ttl    *pb.LeaseTimeToLiveResponse
	}
	var got []seen
	for _, p := range both() {
		s := start(t, p)
		ctx := testtime.Context(t)
		kv, leases := pb.NewKVClient(s.conn), pb.NewLeaseClient(s.conn)
		w, err := pb.NewWatchClient(s.conn).Watch(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Send(
			&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
				CreateRequest: &pb.WatchCreateRequest{
					Key: []byte{0}, RangeEnd: []byte{0}, PrevKv: true,
					Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT},
				}}}); err != nil {
			t.Fatal(err)
		}
		if r, err := w.Recv(); err != nil || !r.Created {
			t.Fatal(r, err)
		}
		granted := s.putExpiringKeys(t, 9)
		events, err := w.Recv()
		if err != nil {
			t.Fatal(err)
		}
		// real time: a slow machine only makes the expiry later.
		if d := time.Since(granted); d < 2*time.Second {
			t.Errorf("%s: expired after %s", p.Kind, d)
		}
		left, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		if err != nil {
			t.Fatal(err)
		}
		ttl, err := leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: 9, Keys: true})
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range []*pb.ResponseHeader{events.Header, left.Header, ttl.Header} {
			h.RaftTerm = 0
		}
		got = append(got, seen{events, left, ttl})
	}
	if a, b := got[0], got[1]; !proto.Equal(a.events, b.events) || !proto.Equal(a.left, b.left) ||
		!proto.Equal(a.ttl, b.ttl) {
		t.Errorf("etcd:  %s %s %s\ncairn: %s %s %s", text(a.events), text(a.left), text(a.ttl), text(b.events),
			text(b.left), text(b.ttl))
	}
}

// putExpiringKeys puts five keys with a lease of the shortest TTL, and returns when it asked for
// the lease. A lease that ends before the puts leaves no revision, so the servers stay comparable.
func (s *side) putExpiringKeys(t *testing.T, lease int64) (asked time.Time) {
	ctx, puts := testtime.Context(t), &pb.TxnRequest{}
	for i := range 5 {
		puts.Success = append(puts.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: fmt.Appendf(nil, "k%d", 4-i), Lease: lease}}})
	}
	testtime.UntilNoError(t, "puts before the end of their lease", func() error {
		asked = time.Now()
		g, err := pb.NewLeaseClient(s.conn).LeaseGrant(ctx,
			&pb.LeaseGrantRequest{ID: lease, TTL: 1})
		require.NoError(t, err)
		require.EqualValues(t, 2, g.TTL)
		_, err = pb.NewKVClient(s.conn).Txn(ctx, puts)
		return err
	})
	return asked
}

// TestLeasesInOrder: the list of leases begins with the one that expires first.
func TestLeasesInOrder(t *testing.T) {
	for _, p := range both() {
		s := start(t, p)
		leases := pb.NewLeaseClient(s.conn)
		for i, ttl := range []int64{50_000, 10_000, 900_000, 2000, 30_000} {
			if _, err := leases.LeaseGrant(t.Context(), &pb.LeaseGrantRequest{ID: int64(i + 1),
				TTL: ttl}); err != nil {
				t.Fatal(err)
			}
		}
		r, err := leases.LeaseLeases(t.Context(), &pb.LeaseLeasesRequest{})
		if err != nil {
			t.Fatal(err)
		}
		var ids []int64
		for _, l := range r.Leases {
			ids = append(ids, l.ID)
		}
		if !slices.Equal(ids, []int64{4, 2, 5, 1, 3}) {
			t.Errorf("%s: %v", p.Kind, ids)
		}
	}
}
