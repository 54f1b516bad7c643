// Package cairntest runs cairn inside of a Go test: a real server, or a cluster of several members.
// It starts in about 0.1 s, listens on loopback only, and ends with the test.
//
//	func TestGreeting(t *testing.T) {
//		c := cairntest.New(t).Client()
//		_, err := c.Put(t.Context(), "greeting", "hello")
//		...
//	}
//
// Tests of leases need not wait: Advance lets time pass for them.
//
// Of a member, the package uses only the embedding API, the client and internal/api/leaseclock.
package cairntest

import (
	"context"
	"log/slog"
	"net/url"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/ports"
	settings "github.com/cairn-kv/cairn/internal/config"
)

const (
	startWithin = 30 * time.Second
	stopWithin  = 10 * time.Second
	// leastBcryptCost makes passwords quick to check. The usual cost is for attackers.
	leastBcryptCost = 4
)

// Server is a member in this process.
type Server struct {
	t      testing.TB
	cfg    cairn.Config
	member *cairn.Server // nil while it is stopped
	clock  *clock
}

// New starts a server that is a cluster by itself.
func New(t testing.TB) *Server {
	t.Helper()
	return NewCluster(t, 1).Members[0]
}

// Start starts a server without a test, for TestMain and for examples. stop ends it. A failure is a
// panic.
func Start() (s *Server, stop func()) {
	t := &outside{}
	return New(t), t.end
}

// Cluster is several members in this process.
type Cluster struct {
	Members []*Server
	t       testing.TB
	clock   *clock
}

// NewCluster starts a cluster of n members. It returns when there is a leader.
func NewCluster(t testing.TB, n int) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	var first []string
	for i := range n {
		s := &Server{t: t, cfg: config(t, "m"+strconv.Itoa(i+1), n > 1)}
		first = append(first, s.cfg.Name+"="+s.cfg.ListenPeerURLs[0].String())
		c.Members = append(c.Members, s)
	}
	c.clock = newClock(t, c.dial)
	t.Cleanup(c.stop)
	for _, s := range c.Members {
		s.clock = c.clock
		(*settings.Config)(&s.cfg).SetEnv(settings.Env{LeaseClock: c.clock})
		s.cfg.InitialCluster = strings.Join(first, ",")
	}
	started := make(chan error, n)
	for _, s := range c.Members {
		go func() { started <- s.start() }()
	}
	for range n {
		if err := <-started; err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func config(t testing.TB, name string, peers bool) cairn.Config {
	cfg := cairn.DefaultConfig()
	cfg.Name = name
	cfg.DataDir = dataDir(t)
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.ListenClientURLs = []url.URL{{Scheme: "http", Host: ports.Free(t)}}
	cfg.ListenPeerURLs = []url.URL{{Scheme: "http", Host: ports.Free(t)}}
	cfg.InitialAdvertisePeerURLs = cfg.ListenPeerURLs
	cfg.BcryptCost = leastBcryptCost
	cfg.HeartbeatInterval, cfg.ElectionTimeout = 10*time.Millisecond, 100*time.Millisecond
	if peers { // a busy machine must not look like a dead leader
		cfg.HeartbeatInterval, cfg.ElectionTimeout = 50*time.Millisecond, 500*time.Millisecond
	}
	return cfg
}

// dataDir returns a directory that ends with the test, in memory if there is enough.
func dataDir(t testing.TB) string {
	if dir := memoryDir(); dir != "" {
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		return dir
	}
	return t.TempDir()
}

func (s *Server) start() error {
	ctx, cancel := context.WithTimeout(context.Background(), startWithin)
	defer cancel()
	// A process that a parallel test starts can hold the old listener open for a moment.
	for ; ; time.Sleep(10 * time.Millisecond) {
		var err error
		s.member, err = cairn.Start(ctx, s.cfg)
		if !errno.IsAddressInUse(err) || ctx.Err() != nil {
			return err
		}
	}
}

// Stop ends the server. Its clients wait, or use other members. Start continues with the same data
// and at the same address.
func (s *Server) Stop() {
	s.t.Helper()
	if s.member == nil {
		return
	}
	s.clock.memberStops()
	err := s.member.Stop()
	s.member = nil
	if err != nil {
		s.t.Errorf("cairntest: %v", err)
	}
}

// Start starts the server again after Stop.
func (s *Server) Start() {
	s.t.Helper()
	if err := s.start(); err != nil {
		s.t.Fatal(err)
	}
}

// Endpoint returns the address of the server, for other clients. It stays the same after a restart.
func (s *Server) Endpoint() string { return s.cfg.ListenClientURLs[0].Host }

// Client returns a new client of this server. It is closed with the test, or earlier by the test.
// Leases of a closed client stay, as those of a program that has crashed, and Advance ends them.
func (s *Server) Client() *client.Client {
	s.t.Helper()
	return s.clock.watch(dial(s.t, s.Endpoint()))
}

// Advance lets time pass for leases: see Cluster.Advance.
func (s *Server) Advance(d time.Duration) { s.t.Helper(); s.clock.advance(d) }

// Client returns a new client that knows all members: see Server.Client.
func (c *Cluster) Client() *client.Client {
	c.t.Helper()
	return c.clock.watch(c.dial())
}

func (c *Cluster) dial() *client.Client {
	c.t.Helper()
	var endpoints []string
	for _, s := range c.Members {
		endpoints = append(endpoints, s.Endpoint())
	}
	return dial(c.t, endpoints...)
}

func dial(t testing.TB, endpoints ...string) *client.Client {
	t.Helper()
	mark := grpc.WithChainStreamInterceptor(markOwnStream)
	c, err := client.New(client.Config{Endpoints: endpoints, Log: slog.New(slog.DiscardHandler),
		DialOptions: []grpc.DialOption{mark}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// Advance lets time pass for leases. When it returns, the leases are gone whose time is over, and
// their keys are deleted. Leases that a running client keeps alive stay: it would have renewed
// them. All other clocks continue as they are.
//
// That holds also for clients that connect to Endpoint. Advance needs up to four seconds to find
// out which leases they keep alive. Meanwhile, their KeepAlive channels get one TTL of 3 s.
func (c *Cluster) Advance(d time.Duration) { c.t.Helper(); c.clock.advance(d) }

// Leader returns the member that leads. It waits until there is one.
func (c *Cluster) Leader() *Server {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startWithin)
	defer cancel()
	admin := c.dial()
	defer admin.Close()
	for ctx.Err() == nil {
		for _, s := range c.Members {
			if s.member == nil {
				continue
			}
			st, err := admin.Status(ctx, s.Endpoint())
			if err == nil && st.Leader != 0 && st.Leader == st.Header.MemberId {
				return s
			}
		}
		time.Sleep(5 * time.Millisecond)
	}
	c.t.Fatal("cairntest: there is no leader")
	return nil
}

// stop ends all members at once: one after the other, the last ones would wait for a majority.
func (c *Cluster) stop() {
	done := make(chan struct{})
	for _, s := range c.Members {
		go func() { s.Stop(); done <- struct{}{} }()
	}
	limit := time.After(stopWithin)
	for range c.Members {
		select {
		case <-done:
		case <-limit:
			c.t.Error("cairntest: a member does not stop")
			return
		}
	}
}
