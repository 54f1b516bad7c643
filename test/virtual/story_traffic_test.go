//go:build long

package virtual_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// A member draws calls only when it can serve them. Package traffic has the rule.

const notYet = "this member does not serve clients yet"

// steadyBackoff lets a client find a new process at once.
var steadyBackoff = backoff.Config{BaseDelay: time.Second / 10, Multiplier: 1,
	MaxDelay: time.Second / 10}

// tellPlainAndSecure runs a scenario without and with TLS, because each has its own handshake.
func tellPlainAndSecure(t *testing.T, f virtual.Features, scenario func(*testing.T, *story)) {
	for _, f.TLS = range []bool{false, true} {
		t.Run(fmt.Sprint("TLS=", f.TLS), func(t *testing.T) { tell(t, f, scenario) })
	}
}

// roundRobin acts as jetcd does: it uses all endpoints in turn, and repeats no call.
func (s *story) roundRobin(members ...*virtual.Member) *grpc.ClientConn {
	var state resolver.State
	for _, m := range members {
		_, addr, _ := strings.Cut(m.URL(), "://")
		state.Addresses = append(state.Addresses, resolver.Address{Addr: addr, ServerName: addr})
	}
	list := manual.NewBuilderWithScheme("members")
	list.InitialState(state)

	transport := insecure.NewCredentials()
	if s.TLS {
		transport = credentials.NewTLS(s.ClientTLS())
	}
	conn, err := grpc.NewClient("members:///all", grpc.WithResolvers(list), s.Dialer(),
		grpc.WithTransportCredentials(transport),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: steadyBackoff,
			MinConnectTimeout: 20 * time.Second}),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"round_robin":{}}]}`))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// restartCutOff leaves a follower with the value "old" of the key k, and the others with "new".
func (s *story) restartCutOff() *virtual.Member {
	m := s.Followers()[0]
	s.put("k", "old")
	s.get(s.at(m), "k")
	require.NoError(s.t, m.Stop())
	s.put("k", "new")

	m.Isolate()
	m.Start()
	time.Sleep(10 * time.Second)
	return m
}

func TestAMemberWithoutDataAnswersNoRead(t *testing.T) {
	tellPlainAndSecure(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.put("k", "v")
		time.Sleep(6 * time.Second) // members must have been connected for 5 s
		joiner := s.Add()
		s.ok(s.k.MemberAdd(s.ctx, []string{joiner.PeerURL()}))
		time.Sleep(time.Second)
		joiner.SlowLog(50 * time.Millisecond)
		joiner.Start()
		s.await("the client port", func() bool {
			status, _ := joiner.Get("/livez")
			return status != 0
		})
		joiner.Isolate()
		time.Sleep(10 * time.Second)

		alone := s.Cairn(joiner.URL())
		_, err := alone.Get(s.within(10*time.Second), "k", client.WithSerializable())
		require.ErrorContains(t, err, notYet)
		s.ok(alone.Status(s.ctx, joiner.URL()))

		s.Repair()
		require.NoError(t, joiner.Await())
		got, err := alone.Get(s.ctx, "k", client.WithSerializable())
		require.NoError(t, err)
		require.Len(t, got.Kvs, 1)
	})
}

func TestOldDataAreTheLastResort(t *testing.T) {
	tellPlainAndSecure(t, virtual.Features{Proxy: true}, func(t *testing.T, s *story) {
		starting := s.restartCutOff()
		ofCairn := func(k *client.Client) string {
			got, err := k.Get(s.within(3*time.Second), "k", client.WithSerializable())
			require.NoError(t, err)
			return string(got.Kvs[0].Value)
		}
		proxy, all := s.Etcd(s.ProxyURL()), s.Cairn(s.URLs()...)
		throughProxy := func() string {
			return string(s.get(proxy, "k", clientv3.WithSerializable()).Kvs[0].Value)
		}
		onlyNew := func() {
			for range 12 {
				require.Equal(t, "new", ofCairn(all))
				require.Equal(t, "new", throughProxy())
				fresh := s.Cairn(starting.URL(), s.others(starting)[0].URL())
				require.Equal(t, "new", ofCairn(fresh))
				require.NoError(t, fresh.Close())
				time.Sleep(time.Second)
			}
		}

		onlyNew()
		require.Equal(t, "old", ofCairn(s.Cairn(starting.URL())))

		for _, m := range s.others(starting) {
			m.Crash()
		}
		time.Sleep(5 * time.Second)
		require.Equal(t, "old", ofCairn(all))
		require.Equal(t, "old", ofCairn(s.Cairn(s.URLs()...)))
		require.Equal(t, "old", throughProxy())
		_, err := all.Put(s.ctx, "k", "refused")
		require.ErrorContains(t, err, notYet)

		s.start(s.others(starting)...)
		time.Sleep(5 * time.Second) // the longest pause between two attempts to connect
		onlyNew()
	})
}

func TestARestoredMemberHasOldDataWithoutAQuorum(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		m := s.Leader()
		s.put("k", "saved")
		snapshot, err := s.at(m).Snapshot(s.ctx)
		require.NoError(t, err)
		backup, err := io.ReadAll(snapshot)
		require.NoError(t, err)
		require.NoError(t, snapshot.Close())
		for _, each := range s.Members {
			each.Wipe()
		}

		m.Restore(backup, false)
		m.Start()
		time.Sleep(10 * time.Second)
		alone := s.Cairn(m.URL())
		got, err := alone.Get(s.within(10*time.Second), "k", client.WithSerializable())
		require.NoError(t, err)
		require.Len(t, got.Kvs, 1)
		_, err = alone.Get(s.within(10*time.Second), "k")
		require.ErrorContains(t, err, notYet)
	})
}

func TestAMemberWithARootPasswordShowsNoDataBeforeItHasUsers(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.Configure = func(_ *virtual.Member, cfg *config.Config) {
			cfg.RootPassword = virtual.Password
		}
		anybody := s.Cairn(s.restartCutOff().URL())
		_, err := anybody.Get(s.within(10*time.Second), "k", client.WithSerializable())
		require.ErrorContains(t, err, notYet)
	})
}

func TestAReplacementLosesNoCall(t *testing.T) {
	tellPlainAndSecure(t, virtual.Features{Autopilot: true}, func(t *testing.T, s *story) {
		s.Members[3].Crash() // the spare would take the place
		s.put("k", "v")
		replaced := s.Followers()[0]
		oldID := s.id(replaced)
		kv := pb.NewKVClient(s.roundRobin(s.Members[:3]...))
		replaced.Wipe()
		time.Sleep(time.Second)

		answered := map[uint64]bool{}
		replaced.Start()
		s.await("a response of the new member", func() bool {
			for range 20 {
				put, err := kv.Put(s.ctx, &pb.PutRequest{Key: []byte("other")})
				require.NoError(t, err)
				got, err := kv.Range(s.ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
				require.NoError(t, err)
				require.Len(t, got.Kvs, 1)
				answered[put.Header.MemberId], answered[got.Header.MemberId] = true, true
			}
			return len(answered) == 3
		})
		require.NotContains(t, answered, oldID)
	})
}

// JSON has no handshake, so its call reaches the member.
func TestACallWaitsForThePromotionOfItsOnlyMember(t *testing.T) {
	tell(t, virtual.Features{Autopilot: true}, func(t *testing.T, s *story) {
		s.Members[3].Crash()
		replaced := s.Followers()[0]
		replaced.Wipe()
		s.start(replaced)

		status, err := s.Cairn(replaced.URL()).Status(s.ctx, replaced.URL())
		require.NoError(t, err)
		require.True(t, status.IsLearner)
		for _, page := range []string{"/readyz", "/health"} {
			code, text := replaced.Get(page)
			require.Equal(t, http.StatusServiceUnavailable, code, text)
		}

		response, err := s.web.Post(replaced.URL()+"/v3/kv/put", "application/json",
			strings.NewReader(`{"key":"aw=="}`))
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, http.StatusOK, response.StatusCode)
		require.False(t, s.status(replaced).IsLearner)
	})
}

func TestAChosenLearnerAnswersSerializableReads(t *testing.T) {
	tellPlainAndSecure(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.put("k", "v")
		time.Sleep(6 * time.Second) // members must have been connected for 5 s
		learner := s.Add()
		s.ok(s.k.MemberAddAsLearner(s.ctx, []string{learner.PeerURL()}))
		time.Sleep(time.Second)
		s.start(learner)

		require.Len(t, s.get(s.at(learner), "k", clientv3.WithSerializable()).Kvs, 1)
		require.True(t, s.status(learner).IsLearner)
	})
}

// HAProxy, nginx and tonic take a finished TLS handshake for a member that serves.
func TestTheTLSHandshakeOfGRPCWaitsForTheMember(t *testing.T) {
	tell(t, virtual.Features{TLS: true}, func(t *testing.T, s *story) {
		starting := s.restartCutOff()
		handshake := func(ctx context.Context, protocols ...string) error {
			addr := strings.TrimPrefix(starting.URL(), "https://")
			socket, err := s.web.Transport.(*http.Transport).DialContext(ctx, "tcp", addr)
			if err != nil {
				return err
			}
			defer func() { _ = socket.Close() }()
			cfg := s.ClientTLS()
			cfg.ServerName, _, _ = strings.Cut(addr, ":")
			cfg.NextProtos = protocols
			return tls.Client(socket, cfg).HandshakeContext(ctx)
		}

		require.ErrorIs(t, handshake(s.within(time.Minute), "h2"), context.DeadlineExceeded)
		require.NoError(t, handshake(s.within(time.Second), "h2", "http/1.1"), "a probe")
		require.NoError(t, handshake(s.within(time.Second)), "a probe without ALPN")

		patient := make(chan error)
		go func() { patient <- handshake(s.ctx, "grpc-exp", "h2") }()
		time.Sleep(time.Minute)
		s.Repair()
		require.NoError(t, starting.Await())
		ready := time.Now()
		assert.NoError(t, <-patient)
		assert.Less(t, time.Since(ready), 10*time.Millisecond)
		assert.NotContains(t, s.log(starting).String(), "rejected connection")
	})
}
