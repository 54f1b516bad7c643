package states

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	compat "github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	rootPassword  = "secret"
	servicePrefix = "services/"
)

// site is a cluster of three members with its proxies and its applications.
type site struct {
	*process.Group
	t       *testing.T
	ctx     context.Context
	network process.Network
	program string
	secure  bool            // with TLS and a password
	locked  bool            // the password is on
	fourth  *process.Member // a machine that all clients know, and that no member runs on at first
	ca      *certs.CA
	cert    string // of all servers and clients; its key has the ending .key
	admin   *clientv3.Client
	apps    []*application

	phase   atomic.Pointer[string]
	release atomic.Int64 // the value of the service that all members have, unless they are down
	outages atomic.Int64 // odd while no member runs, and until the applications are back
}

func newSite(t *testing.T, program string, secure bool) *site {
	s := &site{Group: &process.Group{T: t}, t: t, ctx: t.Context(), program: program,
		secure: secure}
	t.Cleanup(func() { _ = s.network.Close() })
	s.enter("before")

	// With a short timeout, a busy machine would cause elections.
	flags := []string{"--election-timeout=4000", "--bcrypt-cost=4"}
	if program == cairn {
		secret := filepath.Join(t.TempDir(), "secret")
		require.NoError(t, os.WriteFile(secret, []byte(clustersecret.New().String()), 0o600))
		flags = append(flags, "--autopilot", "--cluster-secret-file", secret)
	}
	hosts := []string{"127.0.0.1", "cairn.example"}
	var machines []*process.Member
	for _, name := range []string{"a", "b", "c", "d"} {
		m := process.NewMember(t, name, flags...)
		m.Program, m.Env = program, []string{}
		require.NoError(t, s.network.Add(m))
		host, _, _ := strings.Cut(m.Client, ":")
		machines, hosts = append(machines, m), append(hosts, host)
	}
	if secure {
		s.ca, s.cert = certs.NewCA(t, "ca"), filepath.Join(t.TempDir(), "server.pem")
		s.ca.Issue(t, "", hosts).Copy(t, s.cert, s.cert+".key")
		for _, m := range machines {
			m.TLS = s.trust()
			m.Flags = append(s.certFlags(), m.Flags...)
		}
	}
	s.Members, s.fourth = machines[:3:3], machines[3]
	s.Start()

	s.admin = s.connect(addressesOf(s.Members)...)
	if secure {
		require.NoError(t, errorOf(s.admin.UserAdd(s.ctx, "root", rootPassword)))
		require.NoError(t, errorOf(s.admin.RoleAdd(s.ctx, "root")))
		require.NoError(t, errorOf(s.admin.UserGrantRole(s.ctx, "root", "root")))
		require.NoError(t, errorOf(s.admin.AuthEnable(s.ctx)))
		s.locked = true
		s.admin = s.connect(addressesOf(s.Members)...)
	}
	s.publishRelease()
	return s
}

func addressesOf(members []*process.Member) (addrs []string) {
	for _, m := range members {
		addrs = append(addrs, m.Client)
	}
	return addrs
}

func (s *site) certFlags() []string {
	return []string{"--cert-file", s.cert, "--key-file", s.cert + ".key"}
}

func (s *site) trust() *tls.Config {
	if !s.secure {
		return nil
	}
	pair := certs.Pair{Cert: s.cert, Key: s.cert + ".key"}
	return &tls.Config{RootCAs: s.ca.Pool(), ServerName: "cairn.example",
		Certificates: []tls.Certificate{pair.TLS(s.t)}}
}

func (s *site) transport() credentials.TransportCredentials {
	if !s.secure {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(s.trust())
}

func (s *site) dial(addrs ...string) (*clientv3.Client, error) {
	cfg := clientv3.Config{Endpoints: addrs, TLS: s.trust(), Logger: zap.NewNop(),
		DialTimeout: testtime.Patience, DialOptions: []grpc.DialOption{reconnectSoon}}
	if s.locked {
		cfg.Username, cfg.Password = "root", rootPassword
	}
	return clientv3.New(cfg)
}

func (s *site) connect(addrs ...string) (c *clientv3.Client) {
	testtime.UntilNoError(s.t, "a login", func() (err error) {
		c, err = s.dial(addrs...)
		return err
	})
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// callLimit is the time for a round. cairn gets all the time that it needs, so a slow machine can
// only make etcd look worse. The limit of etcd is above the connect timeout of the proxies.
func (s *site) callLimit() time.Duration {
	if s.program == cairn {
		return testtime.Patience / 2 // the wait for the round must last longer
	}
	return 5 * time.Second
}

func (s *site) enter(phase string) { s.phase.Store(&phase) }

// publishRelease changes the service, and waits until each running member has the change.
func (s *site) publishRelease() {
	next := s.release.Load() + 1
	s.asAdmin("a put", func(ctx context.Context) error {
		return errorOf(s.admin.Put(ctx, servicePrefix+"orders", fmt.Sprint(next)))
	})
	for _, m := range s.Members {
		if m.Running() {
			s.awaitRead(m)
		}
	}
	s.release.Store(next)
}

// asAdmin repeats a step of the operator until it succeeds.
func (s *site) asAdmin(what string, step func(context.Context) error) {
	testtime.UntilNoError(s.t, what, testtime.Attempts(5*time.Second, step))
}

// awaitRead waits until a member answers a linearizable read, which only a voter does.
func (s *site) awaitRead(m *process.Member) (id uint64) {
	c := s.connect(m.Client)
	defer func() { _ = c.Close() }()
	s.asAdmin("a read at "+m.Name, func(ctx context.Context) error {
		r, err := c.Get(ctx, servicePrefix)
		if err == nil {
			id = r.Header.MemberId
		}
		return err
	})
	return id
}

// startRoutes starts the proxies of the site's program, and returns the addresses of each route.
func (s *site) startRoutes(members []*process.Member) map[string][]string {
	addrs := addressesOf(members)
	routes := map[string][]string{"direct": addrs}
	add := func(route string) string {
		routes[route] = []string{ports.Free(s.t)}
		return routes[route][0]
	}

	endpoints := "--endpoints=" + strings.Join(addrs, ",")
	addr := add("gateway")
	compat.RunProxy(s.t, addr, s.program, "gateway", "start", endpoints, "--listen-addr", addr)

	addr = add("grpc-proxy")
	args := []string{"grpc-proxy", "start", endpoints, "--listen-addr", addr,
		"--advertise-client-url", addr, "--data-dir", s.t.TempDir()}
	if s.secure {
		// etcd's proxy does not start with TLS unless it has all of these files.
		args = append(args, "--cacert", s.ca.File, "--cert", s.cert, "--key", s.cert+".key",
			"--trusted-ca-file", s.ca.File)
		args = append(args, s.certFlags()...)
	}
	compat.RunProxy(s.t, addr, s.program, args...)

	if s.secure { // as in the guide
		for _, proxy := range []string{"nginx", "haproxy"} {
			compat.RunReverseProxy(s.t, proxy, add(proxy), addrs, s.cert, s.ca.File)
		}
	}
	return routes
}

// startApplications starts each kind of application on each route to the members.
func (s *site) startApplications(members []*process.Member) (stop func()) {
	s.outages.Add(1) // the proxies may not have found the members yet
	ctx, cancel := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	for route, addrs := range s.startRoutes(members) {
		for _, kind := range applicationKinds {
			if kind.long && !*long {
				continue
			}
			a := &application{name: kind.name + ", " + route, route: route}
			work := kind.build(s, a, addrs)
			s.apps = append(s.apps, a)
			running.Go(func() { a.run(ctx, s, work) })
		}
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	s.endOutage()
	return stop
}

// endOutage waits until each application works again. With etcd, some never do.
func (s *site) endOutage() {
	s.advance()
	for _, a := range s.apps {
		served := a.served.Load()
		testtime.Until(s.t, a.name+" works", func() bool {
			return s.program != cairn || a.served.Load() >= served+roundsOfAPhase
		})
	}
	s.outages.Add(1)
}

// roundsOfAPhase lets an application reach each member with each of its calls.
const roundsOfAPhase = 4

// advance waits until each application has made some rounds in the present phase.
func (s *site) advance() {
	var goals []int64
	for _, a := range s.apps {
		goals = append(goals, a.rounds.Load()+1+roundsOfAPhase)
	}
	for i, a := range s.apps {
		testtime.Until(s.t, "the rounds of "+a.name, func() bool {
			return a.rounds.Load() >= goals[i]
		})
	}
}

// awaitTraffic waits until a member that serves gets calls on each route that spreads them.
func (s *site) awaitTraffic(m *process.Member) {
	id := s.awaitRead(m)
	for _, a := range s.apps {
		a.members.Delete(id)
	}
	for _, a := range s.apps {
		if !strings.HasPrefix(a.name, "round robin") || a.route == "gateway" {
			continue // one client shows it for a route, and a gateway moves no connection
		}
		if s.program != cairn && a.route == "grpc-proxy" {
			continue // etcd's proxy may take minutes to connect again
		}
		testtime.Until(s.t, m.Name+" answers "+a.name, func() bool {
			_, answered := a.members.Load(id)
			return answered
		})
	}
	s.advance()
}
