package v3api

import (
	"context"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
)

// TestLeaseTimeAfterCrash: a restart never shortens a lease. etcd gives it its whole time again,
// plus an election timeout. cairn continues from a checkpoint, which is at most a few seconds old.
func TestLeaseTimeAfterCrash(t *testing.T) {
	for _, p := range both() {
		s := start(t, p)
		ctx, since := t.Context(), time.Now()
		if _, err := pb.NewLeaseClient(s.conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 7,
			TTL: 30}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second) // real time: it uses up some of the TTL
		if p.Kind == process.Etcd {
			since = time.Now()
		}
		if err := s.crash(); err != nil {
			t.Fatal(err)
		}
		r, err := pb.NewLeaseClient(s.conn).LeaseTimeToLive(context.Background(),
			&pb.LeaseTimeToLiveRequest{ID: 7})
		if err != nil {
			t.Fatal(err)
		}
		// real time: a slow machine lowers the bound by the time that it has taken.
		if least := 29 - int64(time.Since(since)/time.Second); r.TTL < least || r.TTL > 31 {
			t.Errorf("%s: %d s left of 30 after a restart", p.Kind, r.TTL)
		}
		t.Logf("%s: %d", p.Kind, r.TTL)
	}
}
