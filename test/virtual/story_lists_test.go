//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/test/readforms"
	"github.com/cairn-kv/cairn/test/virtual"
)

// tellInBothForms runs a scenario with Range, and with RangeStream.
func tellInBothForms(t *testing.T, f virtual.Features,
	scenario func(t *testing.T, s *story, form readforms.Form)) {
	for _, form := range readforms.All {
		t.Run(form.Name, func(t *testing.T) {
			tell(t, f, func(t *testing.T, s *story) { scenario(t, s, form) })
		})
	}
}

func allPods() *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte("pods/"), RangeEnd: []byte("pods0")}
}

func (s *story) putPods(n, size int) {
	for i := range n {
		s.put(fmt.Sprint("pods/", i), strings.Repeat("x", size))
	}
}

// metric returns the value of one series of a member, or 0.
func (s *story) metric(m *virtual.Member, series string) float64 {
	s.t.Helper()
	_, page := m.Get("/metrics")
	for line := range strings.Lines(page) {
		if text, ok := strings.CutPrefix(strings.TrimSpace(line), series+" "); ok {
			value, err := strconv.ParseFloat(text, 64)
			require.NoError(s.t, err)
			return value
		}
	}
	return 0
}

func TestListsLeaveAnIsolatedMember(t *testing.T) {
	for name, passwords := range map[string]bool{"open": false, "passwords": true} {
		t.Run(name, func(t *testing.T) {
			f := virtual.Features{Passwords: passwords, Proxy: true}
			tellInBothForms(t, f, func(t *testing.T, s *story, form readforms.Form) {
				s.putPods(30, 10)
				clients := []pb.KVClient{
					clientv3.RetryKVClient(s.k),
					clientv3.RetryKVClient(s.Etcd(s.ProxyURL())),
					pb.NewKVClient(s.Cairn(s.URLs()...).ActiveConnection()),
				}
				time.Sleep(time.Second) // the clients connect to all members
				s.Followers()[0].Isolate()
				s.together(300, func(i int) {
					time.Sleep(time.Duration(i) * 23 * time.Millisecond)
					list, err := form.Read(s.within(4*time.Second), clients[i%3], allPods())
					assert.NoError(t, err, "list %d", i)
					assert.Len(t, list.GetKvs(), 30)
				})
			})
		})
	}
}

// Nothing tells these calls apart, so the member may take one for the retry of another.
func TestEqualListsWithoutADeadlineLeaveAnIsolatedMember(t *testing.T) {
	tellInBothForms(t, virtual.Features{}, func(t *testing.T, s *story, form readforms.Form) {
		time.Sleep(time.Second) // the client connects to all members
		s.Followers()[0].Isolate()
		for range 30 {
			s.ok(form.Read(t.Context(), clientv3.RetryKVClient(s.k), allPods()))
			time.Sleep(100 * time.Millisecond)
		}
	})
}

func TestListsOutwaitAnElection(t *testing.T) {
	tellInBothForms(t, virtual.Features{}, func(t *testing.T, s *story, form readforms.Form) {
		kv := clientv3.RetryKVClient(s.at(s.Followers()...))
		time.Sleep(time.Second) // the client connects to both
		s.Leader().Crash()
		s.together(200, func(i int) {
			time.Sleep(time.Duration(i) * 17 * time.Millisecond)
			_, err := form.Read(s.within(callTimeout), kv, allPods())
			assert.NoError(t, err, "list %d", i)
		})
	})
}

// No member knows that the others are cut off, too. So each of them would send the list away.
func TestListsOutwaitAShortCutOfAllMembers(t *testing.T) {
	tellInBothForms(t, virtual.Features{}, func(t *testing.T, s *story, form readforms.Form) {
		kv := clientv3.RetryKVClient(s.k)
		time.Sleep(time.Second) // the client connects to all members
		for _, m := range s.Members {
			m.Isolate()
		}
		time.AfterFunc(4*time.Second, s.Repair)
		s.together(60, func(i int) {
			time.Sleep(time.Second + time.Duration(i)*50*time.Millisecond)
			q := allPods()
			q.Limit = int64(i) // a member takes an equal list for a second attempt
			_, err := form.Read(s.within(callTimeout), kv, q)
			assert.NoError(t, err, "list %d", i)
		})
	})
}

func TestListsLeaveAtOnceInALongIsolation(t *testing.T) {
	tellInBothForms(t, virtual.Features{}, func(t *testing.T, s *story, form readforms.Form) {
		s.Followers()[0].Isolate()
		time.Sleep(10 * time.Second)
		for range 30 {
			s.ok(form.Read(s.within(500*time.Millisecond), clientv3.RetryKVClient(s.k), allPods()))
			time.Sleep(300 * time.Millisecond)
		}
	})
}

func TestAListWithOneEndpointWaitsForItsMember(t *testing.T) {
	tellInBothForms(t, virtual.Features{}, func(t *testing.T, s *story, form readforms.Form) {
		m := s.Followers()[0]
		clients := []pb.KVClient{clientv3.RetryKVClient(s.at(m)), pb.NewKVClient(s.Conn(m.URL())),
			pb.NewKVClient(s.Cairn(m.URL()).ActiveConnection())}
		m.Isolate()
		time.AfterFunc(5*time.Second, s.Repair)
		s.meanwhile(func(ctx context.Context) {
			// The refusals of this call end the connection before a reset does.
			_, _ = clients[0].Range(ctx, &pb.RangeRequest{Key: []byte("other")})
		})
		s.together(90, func(i int) {
			time.Sleep(time.Duration(i) * 53 * time.Millisecond)
			_, err := form.Read(s.within(callTimeout), clients[i%3], allPods())
			assert.NoError(t, err, "list %d", i)
		})

		m.Isolate()
		time.Sleep(10 * time.Second)
		serializable := allPods()
		serializable.Serializable = true
		s.ok(form.Read(s.within(100*time.Millisecond), clients[0], serializable))
		if form.Name == "RangeStream" { // the client repeats a Range, and may end with a refusal
			_, err := form.Read(clientv3.WithRequireLeader(s.ctx), clients[0], allPods())
			require.ErrorIs(t, err, rpctypes.ErrGRPCNoLeader)
		}
	})
}

// slowReader is a connection that receives 5 Mbit/s.
type slowReader struct{ net.Conn }

func (c slowReader) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Duration(n) * 8 * time.Second / 5e6)
	return n, err
}

func TestAListOutlastsAStop(t *testing.T) {
	tellInBothForms(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story,
		form readforms.Form) {
		s.putPods(150, 10_000)
		m := s.Members[0]
		k, err := s.NewEtcd(clientv3.Config{Endpoints: s.URLs(), DialOptions: []grpc.DialOption{
			grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := s.web.Transport.(*http.Transport).DialContext(ctx, "tcp", addr)
				return slowReader{conn}, err
			})}})
		require.NoError(t, err)
		s.get(k, "any")

		stopped := make(chan error)
		time.AfterFunc(300*time.Millisecond, func() { stopped <- ignoreCancel(m.Stop()) })
		began := time.Now()
		list, err := form.Read(s.within(callTimeout), clientv3.RetryKVClient(k), allPods())
		require.NoError(t, <-stopped)
		require.NoError(t, err)
		require.Len(t, list.Kvs, 150)
		require.Greater(t, time.Since(began), 2*time.Second, "the stop has met the list")
		require.NotContains(t, s.log(m).String(), "request stats", "only the client was slow")
	})
}

func TestASlowListShowsInTheLogAndTheMetrics(t *testing.T) {
	f := virtual.Features{NoRedirects: true}
	tellInBothForms(t, f, func(t *testing.T, s *story, form readforms.Form) {
		m := s.Followers()[0]
		m.Isolate()
		time.AfterFunc(500*time.Millisecond, s.Repair)
		s.ok(form.Read(s.ctx, pb.NewKVClient(s.Conn(m.URL())), allPods()))
		s.logged(m, `"response type"=/etcdserverpb.KV/`+form.Name+" ")
		require.Equal(t, 1.0, s.metric(m,
			`etcd_server_request_duration_seconds_count{success="true",type="Range"}`))
		require.Equal(t, 1.0, s.metric(m,
			`etcd_server_range_duration_seconds_count{success="true"}`))
	})
}

// A member forgets its simple tokens when it restarts.
func TestAListOfCairnsClientOutlastsARestart(t *testing.T) {
	f := virtual.Features{Passwords: true, Voters: 1}
	tellInBothForms(t, f, func(t *testing.T, s *story, form readforms.Form) {
		m := s.Members[0]
		kv := pb.NewKVClient(s.Cairn(m.URL()).ActiveConnection())
		s.ok(form.Read(s.ctx, kv, allPods()))
		require.NoError(t, m.Stop())
		s.start(m)
		s.ok(form.Read(s.ctx, kv, allPods(), grpc.WaitForReady(true)))
	})
}
