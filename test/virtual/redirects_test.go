//go:build long

package virtual_test

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/test/virtual"
)

// crowd is clients of etcd with all endpoints. Each has a watch and a lease.
type crowd struct {
	counter
	lost   atomic.Int32 // leases
	events atomic.Int32
}

const crowdKey = "news"

func newCrowd(t *testing.T, c *virtual.Cluster, clients int, ttl int64) *crowd {
	all := new(crowd)
	for range clients {
		k, err := c.NewEtcd(clientv3.Config{Endpoints: c.URLs(), DialOptions: all.interceptors()})
		require.NoError(t, err)
		time.Sleep(13 * time.Millisecond) // the client connects, and renewals are not in step
		lease, err := k.Grant(t.Context(), ttl)
		require.NoError(t, err)
		renewals, err := k.KeepAlive(t.Context(), lease.ID)
		require.NoError(t, err)
		go func() {
			for range renewals {
			}
			all.lost.Add(1)
		}()
		watch := k.Watch(t.Context(), crowdKey)
		go func() {
			for r := range watch {
				all.events.Add(int32(len(r.Events)))
			}
		}()
	}
	time.Sleep(time.Second)
	all.logins.Store(0)
	all.attempts.Store(0)
	return all
}

func announce(t *testing.T, c *virtual.Cluster, at *virtual.Member) {
	_, err := c.Cairn(at.URL()).Put(t.Context(), crowdKey, "")
	require.NoError(t, err)
}

func TestAShortOutageOfAllMembersCostsNoLoginAndNoLease(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true})
		all := newCrowd(t, c, 300, 10)
		c.CutAll()
		time.Sleep(shortOutage)
		c.Repair()
		time.Sleep(15 * time.Second)
		announce(t, c, c.Leader())
		time.Sleep(100 * time.Millisecond)
		require.Zero(t, all.logins.Load())
		require.Zero(t, all.lost.Load())
		require.EqualValues(t, 300, all.events.Load())
	})
}

// No election can end, and the members tell each other so.
func TestWatchesStayWhileAllMembersAreOut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		leader, followers := c.Leader(), c.Followers()
		var sent counter
		k, err := c.NewEtcd(clientv3.Config{Endpoints: []string{followers[0].URL()},
			DialOptions: sent.interceptors()})
		require.NoError(t, err)
		watch := k.Watch(t.Context(), crowdKey)
		for _, m := range followers {
			m.SlowLog(virtual.Hang)
		}
		leader.Crash()
		time.Sleep(2 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err = k.Get(ctx, crowdKey)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		time.Sleep(20 * time.Second)
		require.EqualValues(t, 2, sent.attempts.Load(), "one watch and one read")
		c.Repair()
		announce(t, c, followers[1])
		require.Len(t, (<-watch).Events, 1)
	})
}

// Two of five tell each other that they cannot serve. The other three can.
// Each member refuses, and the calls of one client disturb each other's round robin. So a call
// comes back to each member at irregular times.
func TestCallsOutwaitAnOutageOfFiveMembers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Voters: 5})
		k, err := c.NewEtcd(clientv3.Config{Endpoints: c.URLs()})
		require.NoError(t, err)
		time.Sleep(time.Second) // the client connects
		c.CutAll()
		time.Sleep(3 * time.Second)
		time.AfterFunc(4*time.Second, c.Repair)
		var calls sync.WaitGroup
		for i := range 300 {
			time.Sleep(7 * time.Millisecond)
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
				defer cancel()
				_, err := k.Get(ctx, strconv.Itoa(i))
				assert.NoError(t, err)
			})
		}
		calls.Wait()
	})
}

func TestClientsLeaveAMinority(t *testing.T) {
	for name, passwords := range map[string]bool{"open": false, "passwords": true} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, virtual.Features{Voters: 5, Passwords: passwords})
				all := newCrowd(t, c, 30, 10)
				leader, followers := c.Leader(), c.Followers()
				apart := func(m *virtual.Member) bool {
					return slices.Contains(followers[:2], m)
				}
				c.Cut(func(a, b *virtual.Member) bool { return apart(a) != apart(b) })
				announce(t, c, leader)
				time.Sleep(eventWithin)
				require.EqualValues(t, 30, all.events.Load())
				time.Sleep(20 * time.Second)
				require.Zero(t, all.lost.Load())
			})
		})
	}
}

// A login makes a stream stay longer, but not for longer than its lease allows.
func TestShortLeasesWithPasswordsLeaveAnIsolatedMember(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true})
		all := newCrowd(t, c, 150, 5)
		c.Followers()[0].Isolate()
		time.Sleep(20 * time.Second)
		require.Zero(t, all.lost.Load())
	})
}

// The member cannot apply the logins, so it does not know the tokens.
func TestNewSessionsWithPasswordsAvoidAHangingDisk(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true})
		leader := c.Leader()
		c.Followers()[0].SlowLog(virtual.Hang)
		announce(t, c, leader)
		time.Sleep(notice)
		began := time.Now()
		all := newCrowd(t, c, 24, 10)
		require.Less(t, time.Since(began), 5*time.Second, "a call has waited for its token")
		time.Sleep(20 * time.Second)
		require.Zero(t, all.lost.Load())
	})
}

// Different streams of one client are not one stream that comes back.
func TestSingleRenewalsAvoidAnIsolatedMember(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		k := c.Etcd(c.URLs()...)
		lease, err := k.Grant(t.Context(), 600)
		require.NoError(t, err)
		c.Followers()[0].Isolate()
		var calls sync.WaitGroup
		for range 500 {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				_, err := k.KeepAliveOnce(ctx, lease.ID)
				assert.NoError(t, err)
			})
			time.Sleep(30 * time.Millisecond)
		}
		calls.Wait()
	})
}

func TestAClientWithOneEndpointReadsTheHistoryOfAnIsolatedMember(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		m := c.Followers()[0]
		announce(t, c, m)
		m.Isolate()
		time.Sleep(notice)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.Len(t, (<-c.Etcd(m.URL()).Watch(ctx, crowdKey, clientv3.WithRev(1))).Events, 1)
	})
}

// Each call begins 4 s before the end of an outage, and would succeed without redirects.
func TestClientsThatDoNotRetryOutwaitAnOutage(t *testing.T) {
	for name, outage := range map[string]struct {
		lasts time.Duration
		ofAll bool
	}{
		"short":         {5 * time.Second, true},
		"long":          {30 * time.Second, true},
		"of one member": {5 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, virtual.Features{Proxy: true})
				m := c.Followers()[0]
				url := m.URL()
				c.Cut(func(a, b *virtual.Member) bool { return outage.ofAll || a == m || b == m })
				time.Sleep(outage.lasts - 4*time.Second)
				var calls sync.WaitGroup
				for _, endpoint := range []string{url, c.ProxyURL()} {
					kv := pb.NewKVClient(c.Conn(endpoint))
					calls.Go(func() {
						_, err := kv.Put(t.Context(), &pb.PutRequest{Key: []byte("k")})
						assert.NoError(t, err, endpoint)
					})
				}
				for path, body := range map[string]string{
					"/v3/kv/put": `{"key": "aw=="}`, "/v2/keys/k": "value=v"} {
					calls.Go(func() {
						r, err := c.HTTP().Post(url+path, "application/x-www-form-urlencoded",
							strings.NewReader(body))
						if assert.NoError(t, err) {
							assert.Less(t, r.StatusCode, http.StatusMultipleChoices, path)
							assert.NoError(t, r.Body.Close())
						}
					})
				}
				time.Sleep(4 * time.Second)
				c.Repair()
				calls.Wait()
			})
		})
	}
}

// The member comes back as a learner, and the client has to log in before it resumes its watch.
func TestAWatchWithAPasswordOutlivesTheDiskOfItsOnlyEndpoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true, Autopilot: true})
		leader, m := c.Leader(), c.Followers()[0]
		var watches []clientv3.WatchChan
		for range 20 { // their attempts to connect come at different times
			watches = append(watches, c.Etcd(m.URL()).Watch(t.Context(), crowdKey))
		}
		c.Members[3].Crash() // the spare
		m.Wipe()
		m.Start()
		time.Sleep(time.Minute)
		announce(t, c, leader)
		for _, w := range watches {
			require.Len(t, (<-w).Events, 1)
		}
	})
}

// A member that cannot apply a login does not know that its token is invalid. If it said so, the
// watch of etcd's client would end for good. With redirects, this happens until it notices a fault.
func TestANewWatchWithAPasswordOutlivesAHangingDisk(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true, NoRedirects: true})
		leader, m := c.Leader(), c.Followers()[0]
		var clients []*clientv3.Client
		for range 12 {
			clients = append(clients, c.Etcd(leader.URL(), m.URL()))
		}
		time.Sleep(time.Second)
		m.SlowLog(virtual.Hang)
		var watches sync.WaitGroup
		for i, k := range clients {
			watches.Go(func() {
				for range i % 2 { // the client takes its endpoints in turn
					_, _ = k.MemberList(t.Context(), clientv3.WithSerializable())
				}
				r := <-k.Watch(t.Context(), crowdKey, clientv3.WithRev(1))
				assert.NoError(t, r.Err())
				assert.Len(t, r.Events, 1)
			})
		}
		time.Sleep(20 * time.Second)
		c.Repair()
		announce(t, c, leader)
		watches.Wait()
	})
}

// With two calls between two attempts to open a keep-alive stream, the round robin of etcd's client
// over three endpoints comes back to the same member each time.
func TestSteadyCallsDoNotKeepASessionOnASickMember(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		var stuck atomic.Int32
		for range 300 { // three requests to reconnect would save all but one client of 80
			between := make(chan struct{}, 1)
			k, err := c.NewEtcd(clientv3.Config{Endpoints: c.URLs(), DialOptions: []grpc.DialOption{
				grpc.WithChainStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc,
					c *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption,
				) (grpc.ClientStream, error) {
					defer func() {
						select {
						case between <- struct{}{}:
						case <-t.Context().Done(): // nobody receives, and Close waits for this call
						}
					}()
					return open(ctx, d, c, method, o...)
				})}})
			require.NoError(t, err)
			time.Sleep(13 * time.Millisecond)
			lease, err := k.Grant(t.Context(), 30)
			require.NoError(t, err)
			renewals, err := k.KeepAlive(t.Context(), lease.ID)
			require.NoError(t, err)
			go func() {
				for open, attempts := true, 0; open; {
					select {
					case _, open = <-renewals:
					case <-between:
						if attempts++; attempts == 18 { // by chance: one client of 100 million
							stuck.Add(1)
						}
						time.Sleep(100 * time.Millisecond)
						for range 2 {
							_, _ = k.Get(t.Context(), "key", clientv3.WithSerializable())
						}
					}
				}
			}()
		}
		c.Followers()[0].Isolate()
		time.Sleep(15 * time.Second)
		require.Zero(t, stuck.Load())
	})
}

// etcd's client repeats a single renewal without a pause, so the proxy has to slow it down.
func TestARenewalWaitsAtTheProxyWhileAllMembersAreDown(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Proxy: true})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var attempts atomic.Int64
		count := grpc.WithChainStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc,
			c *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			if attempts.Add(1) > 20 {
				cancel() // a busy loop would stop the virtual time
			}
			return open(ctx, d, c, method, o...)
		})
		k, err := c.NewEtcd(clientv3.Config{Endpoints: []string{c.ProxyURL()},
			DialOptions: []grpc.DialOption{count}})
		require.NoError(t, err)
		lease, err := k.Grant(ctx, 60)
		require.NoError(t, err)
		for _, m := range c.Members {
			m.Crash()
		}
		var renewing sync.WaitGroup
		renewing.Go(func() {
			_, err := k.KeepAliveOnce(ctx, lease.ID)
			assert.NoError(t, err, "after %d attempts", attempts.Load())
		})
		time.Sleep(10 * time.Second)
		for _, m := range c.Members {
			m.Start()
		}
		renewing.Wait()
	})
}
