//go:build long

package virtual_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// status sends a request with the token of the login, and returns the status of the response.
func (p plainLogin) status(method, url string) int {
	q, err := http.NewRequestWithContext(p.s.ctx, method, url, nil)
	require.NoError(p.s.t, err)
	md, _ := metadata.FromOutgoingContext(p.ctx)
	q.Header.Set("Authorization", md.Get("token")[0])
	resp, err := p.s.web.Do(q)
	require.NoError(p.s.t, err)
	require.NoError(p.s.t, resp.Body.Close())
	return resp.StatusCode
}

// tellSignOut gives a scenario two logins of one user. Their tokens outlast the scenario.
func tellSignOut(t *testing.T, jwt bool, scenario func(s oldStreams, ended, other plainLogin)) {
	f := withOptions(func(cfg *config.Config) { cfg.SnapshotCatchupEntries = 50 })
	f.Passwords, f.JWT, f.TokenTTL = true, jwt, time.Hour
	tell(t, f, func(t *testing.T, story *story) {
		s := oldStreams{story, story.URLs()}
		s.ok(s.k.UserAdd(s.ctx, "app", "app"))
		s.ok(s.k.UserGrantRole(s.ctx, "app", "root"))
		time.Sleep(time.Second) // all members know the user
		ended, other := s.logInOnce(), s.logInOnce()
		time.Sleep(time.Second) // all members know the logins
		scenario(s, ended, other)
		time.Sleep(3 * time.Second)
		for _, url := range s.endpoints {
			url += "/v3/maintenance/status"
			require.Equal(t, http.StatusUnauthorized, ended.status(http.MethodPost, url), url)
			require.Equal(t, http.StatusOK, other.status(http.MethodPost, url), url)
		}
	})
}

func (p plainLogin) signOutAt(m *virtual.Member) {
	status := p.status(http.MethodPost, m.URL()+access.SignOutPath)
	require.Equal(p.s.t, http.StatusNoContent, status)
}

func TestAMemberThatHasMissedASignOutLearnsOfIt(t *testing.T) {
	for name, jwt := range map[string]bool{"simple": false, "jwt": true} {
		t.Run(name, func(t *testing.T) {
			tellSignOut(t, jwt, func(s oldStreams, ended, _ plainLogin) {
				behind, leader := s.Followers()[0], s.Leader()
				behind.Isolate()
				ended.signOutAt(leader)
				k := s.at(leader)
				for range 1500 {
					s.ok(k.Put(s.ctx, "other", ""))
				}
				s.Repair()
				s.logged(behind, "installed a snapshot")
			})
		})
	}
}

func TestTheSignOutOfAJWTOutlivesARollingRestart(t *testing.T) {
	tellSignOut(t, true, func(s oldStreams, ended, _ plainLogin) {
		ended.signOutAt(s.Leader())
		for _, m := range s.Members {
			s.restartEach(m)
			time.Sleep(3 * time.Second)
		}
	})
}

func TestTheSignOutOfAJWTOutlivesARestartOfAllMembers(t *testing.T) {
	tellSignOut(t, true, func(s oldStreams, ended, _ plainLogin) {
		ended.signOutAt(s.Leader())
		for range 2 { // the first start may apply the entry again
			for _, m := range s.Members {
				require.NoError(t, m.Stop())
			}
			for _, m := range s.Members {
				m.Start()
			}
			time.Sleep(10 * time.Second)
		}
	})
}

// openStreams opens each kind of call that outlives the expiry of its token. The functions use
// these calls, or wait for their ends.
func (p plainLogin) openStreams() map[string]func() error {
	t := p.s.t
	watch := p.watchStream()
	require.Empty(t, askForWatch(watch, "idle"))

	events, err := inspectpb.NewInspectClient(p.conn).Events(p.ctx,
		&inspectpb.EventsRequest{Ranges: []*inspectpb.Interval{{Key: []byte("idle")}}})
	require.NoError(t, err)
	_, err = events.Recv()
	require.NoError(t, err)

	leases := pb.NewLeaseClient(p.conn)
	lease, err := leases.LeaseGrant(p.ctx, &pb.LeaseGrantRequest{TTL: 600})
	require.NoError(t, err)
	renewOn := func(stream pb.Lease_LeaseKeepAliveClient) error {
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}) // Recv has the error
		_, err := stream.Recv()
		return err
	}
	renewals, err := leases.LeaseKeepAlive(p.ctx)
	require.NoError(t, err)
	require.NoError(t, renewOn(renewals))

	return map[string]func() error{
		"watch": func() error {
			_, err := watch.Recv()
			return err
		},
		"events": func() error {
			_, err := events.Recv()
			return err
		},
		"old renewals": func() error { return renewOn(renewals) },
		"new renewals": func() error {
			stream, err := leases.LeaseKeepAlive(p.ctx)
			require.NoError(t, err)
			return renewOn(stream)
		},
	}
}

func TestASignOutEndsTheStreamsOfItsToken(t *testing.T) {
	for name, jwt := range map[string]bool{"simple": false, "jwt": true} {
		t.Run(name, func(t *testing.T) {
			tellSignOut(t, jwt, func(s oldStreams, ended, other plainLogin) {
				ending, lasting := ended.openStreams(), other.openStreams()
				waited, url := make(chan int, 1), s.endpoints[0]+"/kv/idle?wait"
				go func() { waited <- ended.status(http.MethodGet, url) }()
				time.Sleep(time.Second)
				ended.signOutAt(s.Members[1])
				time.Sleep(time.Second)
				require.Len(s.t, waited, 1)
				require.Equal(s.t, http.StatusUnauthorized, <-waited)
				s.ok(s.k.Put(s.ctx, "idle", "secret"))
				for kind, use := range ending {
					require.Regexp(s.t, "invalid auth token|lost the permission", use(), kind)
					require.NoError(s.t, lasting[kind](), kind)
				}
			})
		})
	}
}
