//go:build long

package virtual_test

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// renewer is a client that logs in once, and then only renews its lease, as jetcd does.
type renewer struct {
	plainLogin
	lease clientv3.LeaseID
}

// tellRenewer runs a scenario in which a renewer has renewed once, at the first endpoint.
func tellRenewer(t *testing.T, f virtual.Features, scenario func(s oldStreams, r renewer)) {
	tellOldStreamsWith(t, f, func(t *testing.T, s oldStreams) {
		r := renewer{s.logInOnce(), s.leased("app/leased", 300)}
		require.NoError(t, r.renewAt(s.endpoints[0], r.lease))
		scenario(s, r)
	})
}

// renewAt renews on a new stream.
func (r renewer) renewAt(endpoint string, lease clientv3.LeaseID) error {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	stream, err := pb.NewLeaseClient(r.s.Conn(endpoint)).LeaseKeepAlive(ctx,
		grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	return renewOn(stream, lease)
}

func (s *story) restartEach(members ...*virtual.Member) {
	for _, m := range members {
		require.NoError(s.t, m.Stop())
		s.start(m)
	}
}

func (s *story) renewersOf(m *virtual.Member) int {
	saved, err := m.Dir().Renewers()
	require.NoError(s.t, err)
	return len(saved)
}

func TestAClientThatOnlyRenewsKeepsItsLease(t *testing.T) {
	for name, fault := range map[string]func(s oldStreams){
		"idle at the other members": func(s oldStreams) { s.expire() },
		"a rolling restart": func(s oldStreams) {
			time.Sleep(2 * time.Second)
			s.restartEach(s.Members...)
		},
		"a crash of all": func(s oldStreams) {
			time.Sleep(3 * time.Second)
			for _, m := range s.Members {
				m.Crash()
			}
			s.start(s.Members...)
		},
	} {
		for via, f := range map[string]virtual.Features{"members": {}, "proxy": {Proxy: true}} {
			t.Run(name+"/"+via, func(t *testing.T) {
				tellRenewer(t, f, func(s oldStreams, r renewer) {
					fault(s)
					s.expire() // a login in the log may have come back with the start
					for _, endpoint := range s.endpoints {
						require.NoError(s.t, r.renewAt(endpoint, r.lease), endpoint)
					}
					for _, m := range s.Members {
						require.NotContains(s.t, s.log(m).String(), "refused a token")
					}
				})
			})
		}
	}
}

func TestARenewerOverHTTPOutlivesAStopAtOnce(t *testing.T) {
	tellRenewer(t, virtual.Features{Voters: 1}, func(s oldStreams, r renewer) {
		s.restartEach(s.Members...)
		s.expire()
		body := `{"ID":"` + strconv.FormatInt(int64(r.lease), 10) + `"}`
		q, err := http.NewRequestWithContext(s.ctx, http.MethodPost,
			s.endpoints[0]+"/v3/lease/keepalive", strings.NewReader(body))
		require.NoError(s.t, err)
		md, _ := metadata.FromOutgoingContext(r.ctx)
		q.Header.Set("Authorization", md.Get("token")[0])
		resp, err := s.web.Do(q)
		require.NoError(s.t, err)
		defer func() { _ = resp.Body.Close() }()
		text, err := io.ReadAll(resp.Body)
		require.NoError(s.t, err)
		require.Contains(s.t, string(text), `"TTL":"300"`)
	})
}

func TestTheTokenOfARenewerDoesNothingElse(t *testing.T) {
	tellRenewer(t, virtual.Features{Voters: 1}, func(s oldStreams, r renewer) {
		t, other, ended := s.t, s.leased("app/other", 300), s.leased("app/ended", 300)
		require.NoError(t, r.renewAt(s.endpoints[0], ended))
		s.restartEach(s.Members...)
		s.expire()
		s.ok(s.k.Revoke(s.ctx, ended))
		time.Sleep(2 * time.Second)
		require.NoError(t, r.renewAt(s.endpoints[0], r.lease))
		require.NoError(t, r.renewAt(s.endpoints[0], ended), "it hears of the end")

		refused := func(_ any, err error) {
			t.Helper()
			require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
		}
		refused(nil, r.renewAt(s.endpoints[0], other))
		conn, key, id := s.Conn(s.endpoints[0]), []byte("app/leased"), int64(r.lease)
		kv, leases := pb.NewKVClient(conn), pb.NewLeaseClient(conn)
		refused(kv.Range(r.ctx, &pb.RangeRequest{Key: key}))
		refused(kv.Put(r.ctx, &pb.PutRequest{Key: key, Lease: id}))
		refused(leases.LeaseGrant(r.ctx, &pb.LeaseGrantRequest{TTL: 5}))
		refused(leases.LeaseRevoke(r.ctx, &pb.LeaseRevokeRequest{ID: id}))
		refused(leases.LeaseTimeToLive(r.ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true}))
		refused(pb.NewClusterClient(conn).MemberList(r.ctx, &pb.MemberListRequest{}))
		require.Contains(t, askForWatch(plainLogin{s, conn, r.ctx}.watchStream(), "app/leased"),
			"invalid auth token")

		s.ok(s.k.Put(s.ctx, "secret", "", clientv3.WithLease(r.lease)))
		require.ErrorIs(t, r.renewAt(s.endpoints[0], r.lease), rpctypes.ErrGRPCPermissionDenied)
	})
}

func TestARenewerEndsWithItsRightsOrItsLease(t *testing.T) {
	for name, change := range map[string]func(s oldStreams, r renewer){
		"password": func(s oldStreams, _ renewer) {
			s.ok(s.k.UserChangePassword(s.ctx, "app", "other"))
		},
		"user": func(s oldStreams, _ renewer) { s.ok(s.k.UserDelete(s.ctx, "app")) },
		"the same user again": func(s oldStreams, _ renewer) {
			s.ok(s.k.UserDelete(s.ctx, "app"))
			s.ok(s.k.UserAdd(s.ctx, "app", "app"))
			s.ok(s.k.UserGrantRole(s.ctx, "app", "app"))
		},
		"role": func(s oldStreams, _ renewer) { s.ok(s.k.UserGrantRole(s.ctx, "app", "root")) },
		"permission": func(s oldStreams, _ renewer) {
			s.ok(s.k.RoleGrantPermission(s.ctx, "app", "more", "",
				clientv3.PermissionType(clientv3.PermRead)))
		},
		"lease": func(s oldStreams, r renewer) {
			s.ok(s.k.Revoke(s.ctx, r.lease))
			time.Sleep(2 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			tellRenewer(t, virtual.Features{}, func(s oldStreams, r renewer) {
				t, down := s.t, s.Members[2]
				s.expire()
				open, err := pb.NewLeaseClient(r.conn).LeaseKeepAlive(r.ctx)
				require.NoError(t, err)
				require.NoError(t, renewOn(open, r.lease))
				s.ok(s.k.UserAdd(s.ctx, "stranger", "stranger"))
				require.NoError(t, renewOn(open, r.lease), "another user has changed")
				require.NoError(t, down.Stop())
				require.Equal(t, 1, s.renewersOf(down))

				change(s, r)
				time.Sleep(50 * time.Millisecond) // all members that run have it
				require.ErrorIs(t, renewOn(open, r.lease), rpctypes.ErrGRPCInvalidAuthToken)
				s.start(down)
				for _, m := range s.Members {
					require.ErrorIs(t, r.renewAt(m.URL(), r.lease),
						rpctypes.ErrGRPCInvalidAuthToken, m.Name)
					s.await("the file is gone", func() bool { return s.renewersOf(m) == 0 })
				}
			})
		})
	}
}

func TestAMemberThatHasMissedARenewerLearnsOfIt(t *testing.T) {
	f := withOptions(func(cfg *config.Config) { cfg.SnapshotCatchupEntries = 50 })
	tellOldStreamsWith(t, f, func(t *testing.T, s oldStreams) {
		behind, leader := s.Followers()[0], s.Leader()
		r := renewer{s.logInOnce(), s.leased("app/leased", 300)}
		behind.Isolate()
		require.NoError(t, r.renewAt(leader.URL(), r.lease))
		s.expire()
		k := s.at(leader)
		for range 1500 {
			s.ok(k.Put(s.ctx, "other", ""))
		}
		s.Repair()
		s.logged(behind, "installed a snapshot")
		time.Sleep(5 * time.Second)
		require.NoError(t, r.renewAt(leader.URL(), r.lease))
		time.Sleep(2 * time.Second)
		require.NoError(t, r.renewAt(behind.URL(), r.lease))

		// Further renewals write nothing.
		index := func() uint64 {
			status, err := k.Status(s.ctx, leader.URL())
			require.NoError(t, err)
			return status.RaftIndex
		}
		before := index()
		for i := range 6 {
			require.NoError(t, r.renewAt(s.nth(i).URL(), r.lease))
			time.Sleep(time.Second)
		}
		require.Equal(t, before, index())
	})
}

func TestALearnerAsksForRenewersOnlyWhenItIsAVoter(t *testing.T) {
	tellRenewer(t, virtual.Features{Voters: 1}, func(s oldStreams, r renewer) {
		index := func() uint64 {
			status, err := pb.NewMaintenanceClient(r.conn).Status(r.ctx, &pb.StatusRequest{})
			require.NoError(s.t, err)
			return status.RaftIndex
		}
		entriesOfARenewal := func() uint64 {
			time.Sleep(5 * time.Second)
			before := index()
			require.NoError(s.t, r.renewAt(s.endpoints[0], r.lease))
			time.Sleep(2 * time.Second)
			return index() - before
		}
		learner := s.Add()
		added, err := s.k.MemberAddAsLearner(s.ctx, []string{learner.PeerURL()})
		require.NoError(s.t, err)
		s.start(learner)
		require.Zero(s.t, entriesOfARenewal())

		s.ok(s.k.MemberPromote(s.ctx, added.Member.ID))
		require.EqualValues(s.t, 1, entriesOfARenewal())
		s.expire()
		require.NoError(s.t, r.renewAt(learner.URL(), r.lease))
	})
}
