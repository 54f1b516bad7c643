package mixed

import (
	"errors"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/testtime"
)

// TestLeasesOutliveALeadingEtcd renews a lease while an etcd leads. An etcd does not write renewals
// to the log. When a cairn becomes the leader, the lease must last until its client can renew it
// again.
func TestLeasesOutliveALeadingEtcd(t *testing.T) {
	x := start(t, etcdProgram, cairnProgram, cairnProgram)
	x.lead(0)
	const id, ttl = 7, 5
	_, err := pb.NewLeaseClient(x.conns[0]).LeaseGrant(x.ctx(), &pb.LeaseGrantRequest{ID: id,
		TTL: ttl})
	check(t, err)
	renew := func(through int) {
		t.Helper()
		s, err := pb.NewLeaseClient(x.conns[through]).LeaseKeepAlive(x.ctx())
		check(t, err)
		check(t, s.Send(&pb.LeaseKeepAliveRequest{ID: id}))
		r, err := s.Recv()
		check(t, errors.Join(err, s.CloseSend()))
		if r.TTL != ttl {
			t.Fatalf("a renewal gives %d seconds, not %d", r.TTL, ttl)
		}
	}
	const between = ttl * time.Second / 3 // as official clients renew
	// real time: the lease must age on the clocks of real servers.
	for began := time.Now(); time.Since(began) < (ttl+1)*time.Second; time.Sleep(between) {
		renew(0)
	}
	renew(0)
	x.lead(1)
	// real time: the lease must age on the clocks of real servers.
	time.Sleep(between)
	for range 2 {
		renew(1)
		// real time: the lease must age on the clocks of real servers.
		time.Sleep(between)
	}
	testtime.Until(t, "the end of the lease without renewals", func() bool {
		r, err := pb.NewLeaseClient(x.conns[2]).LeaseTimeToLive(x.ctx(),
			&pb.LeaseTimeToLiveRequest{ID: id})
		check(t, err)
		return r.TTL < 0
	})
}
