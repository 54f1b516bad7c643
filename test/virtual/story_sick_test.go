//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// accuse raises the alarm CORRUPT for a member.
func (s *story) accuse(m *virtual.Member) (id uint64) {
	id = s.id(m)
	s.ok(pb.NewMaintenanceClient(s.Conn(m.URL())).Alarm(s.ctx, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: pb.AlarmType_CORRUPT}))
	return id
}

// nextEvents skips progress notifications.
func (s *story) nextEvents(w clientv3.WatchChan) clientv3.WatchResponse {
	s.t.Helper()
	for r := range w {
		require.NoError(s.t, r.Err())
		if len(r.Events) > 0 {
			return r
		}
	}
	s.t.Fatal("the watch has ended")
	return clientv3.WatchResponse{}
}

func TestClientsLeaveACorruptMember(t *testing.T) {
	for _, redirects := range []bool{true, false} {
		t.Run(fmt.Sprint("redirects ", redirects), func(t *testing.T) {
			tell(t, virtual.Features{NoRedirects: !redirects}, func(t *testing.T, s *story) {
				sick := s.Followers()[0]
				all := s.at(sick)
				watch := all.Watch(s.ctx, "last")
				all.SetEndpoints(s.URLs()...)
				id := s.accuse(sick)
				_, err := s.at(sick).Put(s.ctx, "k", "")
				require.ErrorIs(t, err, rpctypes.ErrCorrupt, "a client with one endpoint")
				_, err = s.Cairn(sick.URL()).Put(s.ctx, "k", "")
				require.ErrorIs(t, err, rpctypes.ErrCorrupt, "cairn's client with one endpoint")

				failed := 0
				for i := range 30 {
					_, err := all.Put(s.ctx, "k", fmt.Sprint(i))
					if err != nil {
						failed++
					}
				}
				require.Equal(t, redirects, failed == 0, "%d puts have failed", failed)
				log := s.log(sick).String()
				require.Equal(t, redirects, strings.Contains(log, "sends its clients"))
				if redirects {
					require.EqualValues(t, 32, s.put("last", ""), "each put takes effect once")
					require.NotEqual(t, id, s.nextEvents(watch).Header.MemberId)
				}
			})
		})
	}
}

func TestOthersGoOnWithoutACorruptMember(t *testing.T) {
	f := withOptions(func(c *config.Config) { c.StrictReconfigCheck = false })
	tell(t, f, func(t *testing.T, s *story) {
		good, bad := s.Leader(), s.Followers()[0]
		id := s.accuse(bad)
		time.Sleep(time.Second)
		for _, probe := range []string{"/readyz", "/health"} {
			s.await(probe+" of a member without the alarm", func() bool {
				status, _ := good.Get(probe)
				return status == http.StatusOK
			})
			_, body := bad.Get(probe)
			require.Contains(t, body, "CORRUPT")
		}

		k := s.at(good)
		s.ok(k.MemberRemove(s.ctx, id))
		s.await("the end of the alarm", func() bool { return len(corruptMembers(t, k)) == 0 })
		s.ok(k.Put(s.ctx, "k", "v"))
	})
}

// The outage lasts for longer than a request may take.
func TestAClientWithOneEndpointOutlastsALostQuorum(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		m := s.Followers()[0]
		k := s.at(m)
		awaitServing := func(want bool) {
			s.await("the health status", func() bool {
				r, err := healthpb.NewHealthClient(k.ActiveConnection()).Check(s.ctx,
					&healthpb.HealthCheckRequest{})
				return err == nil && want == (r.Status == healthpb.HealthCheckResponse_SERVING)
			})
		}
		idle, needsLeader := k.Watch(s.ctx, "k"), k.Watch(clientv3.WithRequireLeader(s.ctx), "k")
		k.Watch(s.ctx, "k", clientv3.WithRev(100)) // shares the stream, and may get no progress
		for range 3 {
			s.ok(k.Put(s.ctx, "other", ""))
		}
		s.ok(k.Compact(s.ctx, 4)) // the idle watch has begun before

		for _, other := range s.others(m) {
			other.Crash()
		}
		awaitServing(false)
		put := make(chan error, 1)
		s.meanwhile(func(ctx context.Context) {
			_, err := k.Put(ctx, "k", "")
			put <- err
		})

		s.status(m)
		require.Len(t, s.get(s.at(m), "other", clientv3.WithSerializable()).Kvs, 1)
		snapshot, err := s.at(m).SnapshotWithVersion(s.ctx)
		require.NoError(t, err)
		s.ok(io.Copy(io.Discard, snapshot.Snapshot))
		s.nextEvents(s.at(m).Watch(s.ctx, "other", clientv3.WithRev(4)))
		for r := range needsLeader {
			err = r.Err()
		}
		require.ErrorIs(t, err, rpctypes.ErrNoLeader)
		s.logged(m, pb.KV_Put_FullMethodName) // the warning about the put that has timed out

		s.start(s.others(m)[0])
		require.NoError(t, <-put)
		require.EqualValues(t, 5, s.nextEvents(idle).Events[0].Kv.ModRevision)
		awaitServing(true)
		require.EqualValues(t, 1, s.get(k, "k").Kvs[0].Version)
	})
}

// The client creates keys as an API server of Kubernetes does.
func TestAnIsolatedFollowerCostsAtMostTwoWrites(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		time.Sleep(time.Second) // the client connects
		s.Followers()[0].Isolate()
		var failed atomic.Int32
		s.together(240, func(i int) {
			time.Sleep(time.Duration(i) * time.Second / 4)
			key := fmt.Sprint("k", i)
			isNew := clientv3.Compare(clientv3.ModRevision(key), "=", 0)
			ctx := s.within(callTimeout)
			r, err := s.k.Txn(ctx).If(isNew).Then(clientv3.OpPut(key, "")).Commit()
			if err != nil || !r.Succeeded {
				failed.Add(1)
			}
		})
		require.LessOrEqual(t, int(failed.Load()), 2)
	})
}
