package virtual

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/server"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/memnet"
)

var showLog = flag.Bool("virtual.log", false, "print the logs of the members")

// Features says how a cluster differs from three members with the default options.
type Features struct {
	Passwords    bool // clients log in as root
	JWT          bool // the tokens are signed
	TLS          bool // for clients and for peers
	NoRedirects  bool // --redirect-clients=false
	Autopilot    bool // with a cluster secret, one spare, and ReplaceAfter
	Archive      bool
	LocalHistory bool
	Proxy        bool // a gRPC proxy runs at ProxyURL
	LittleMemory bool // the members have MemoryLimit
	ColdValues   bool // the members have memory for only a few values
	NoWindow     bool // no write waits for its turn
	V2Proxy      bool // a proxy for both APIs runs at V2ProxyURL
	Counted      bool // Census works; the archive is then in memory

	// TokenTTL is how long a token lasts. 0 stands for the default.
	TokenTTL time.Duration
	// Voters is the size of the cluster. 0 stands for 3.
	Voters int
	// Distance is the time that a packet needs between two members. 0 stands for one room.
	Distance time.Duration
	// ClientDistance is the same for the packets of clients and proxies.
	ClientDistance time.Duration
	// Configure changes the options of a member before each of its starts. It may be nil.
	Configure func(*Member, *config.Config)
}

const (
	// ReplaceAfter is how long a voter may be silent before the spare takes its place.
	ReplaceAfter = 30 * time.Second
	// MemoryLimit is the smallest limit that a member accepts.
	MemoryLimit = 256 << 20
	// User and Password are those of all clients, if the cluster has passwords.
	User, Password = "root", "secret"
	// JWTKey signs the tokens, with HS256.
	JWTKey = "the key of all members"

	clientPort, peerPort = 2379, 2380
	nearby               = 200 * time.Microsecond
	// patience is the virtual time after which a cluster without faults has to work.
	patience = 2 * time.Minute
)

// The third byte of an address tells what runs there. All addresses are those of the loopback
// device, so that nothing could leave the machine if some code opened a real socket.
const (
	memberNet = iota + 1
	proxyNet
	clientNet
)

func address(net, n int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, byte(n >> 8), byte(net), byte(n)})
}

func isMember(a netip.Addr) bool { return a.As4()[2] == memberNet }

// Cluster is a cluster in virtual time. It stops at the end of its test.
type Cluster struct {
	Features
	// Members has the first voters, and then the spare and those of Add.
	Members []*Member
	// ArchiveURL is the directory of the archive, if the cluster has one.
	ArchiveURL string

	t       *testing.T
	net     *memnet.Network
	dir     string
	secret  string
	ca      *certs.CA
	clients atomic.Int32
	locked  bool // clients need a password

	store    *objectstest.Memory // nil unless the cluster is Counted
	hanging  *objectstest.Faulty // nil outside of HangStore
	logLines atomic.Int64
	calls    callTraffic
	standby  *Standby
}

// New starts a cluster, and waits until its voters serve. Call it inside of Test.
func New(t *testing.T, f Features) *Cluster {
	t.Helper()
	f.Voters = cmp.Or(f.Voters, 3)
	c := &Cluster{Features: f, t: t, dir: t.TempDir(), secret: clustersecret.New().String()}
	c.net = memnet.NewNetwork(func(from, to netip.Addr) time.Duration {
		if isMember(from) && isMember(to) {
			return max(nearby, f.Distance)
		}
		return max(nearby, f.ClientDistance)
	})
	if f.TLS {
		c.ca = certs.NewCA(t, "virtual", validForAYear)
	}
	if f.Archive {
		c.ArchiveURL = filepath.Join(c.dir, "archive")
	}
	if f.Counted {
		c.store = objectstest.NewMemory()
	}
	t.Cleanup(c.stop)
	for range f.Voters {
		c.Add()
	}
	for _, m := range c.Members {
		m.Start()
	}
	for _, m := range c.Members {
		require.NoError(t, m.Await(), m.Name)
	}
	if f.Autopilot {
		c.Add().Start()
	}
	if f.Passwords {
		c.enablePasswords()
	}
	if f.Proxy {
		c.startProxy()
	}
	if f.V2Proxy {
		c.startV2Proxy()
	}
	return c
}

func (c *Cluster) stop() {
	c.Repair()
	for _, m := range c.Members {
		m.Crash()
	}
	for _, m := range c.Members {
		m.running.Wait()
	}
}

// Add returns a new machine with an empty disk. Its member does not run, and the cluster does not
// know it. Without autopilot, announce it to the cluster before its Start.
func (c *Cluster) Add() *Member {
	n := len(c.Members) + 1
	m := &Member{Name: fmt.Sprint("m", n), cluster: c, addr: address(memberNet, n),
		joins: n > c.Voters, disk: newDisk()}
	m.tls = c.certificate(m.addr)
	c.Members = append(c.Members, m)
	return m
}

// URLs returns the client URLs of all members, also of the spare.
func (c *Cluster) URLs() (urls []string) {
	for _, m := range c.Members {
		urls = append(urls, m.URL())
	}
	return urls
}

// ProxyURL is the client URL of the gRPC proxy.
func (c *Cluster) ProxyURL() string { return c.url(address(proxyNet, 1), clientPort).String() }

// V2ProxyURL is the client URL of the proxy for both APIs. It has no TLS, as on a client's machine.
func (c *Cluster) V2ProxyURL() string {
	return "http://" + netip.AddrPortFrom(address(proxyNet, 2), clientPort).String()
}

// Leader waits until a running member says that it leads. An isolated leader may still say so for
// an election timeout.
func (c *Cluster) Leader() *Member {
	c.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		for _, m := range c.Members {
			if m.Leads() {
				return m
			}
		}
	}
	c.t.Fatal("the cluster has no leader")
	return nil
}

// Followers waits for a leader, and returns the other members that serve.
func (c *Cluster) Followers() []*Member {
	c.t.Helper()
	leader := c.Leader()
	return slices.DeleteFunc(slices.Clone(c.Members), func(m *Member) bool {
		return m == leader || !m.Serves()
	})
}

func (c *Cluster) url(a netip.Addr, port uint16) *url.URL {
	u := url.URL{Scheme: "http", Host: netip.AddrPortFrom(a, port).String()}
	if c.TLS {
		u.Scheme = "https"
	}
	return &u
}

func (c *Cluster) certificate(a netip.Addr) config.TLSConfig {
	if !c.TLS {
		return config.TLSConfig{}
	}
	pair := c.ca.Issue(c.t, "", []string{a.String()}, validForAYear)
	return config.TLSConfig{CertFile: pair.Cert, KeyFile: pair.Key}
}

// validForAYear lets a certificate outlast the longest life.
func validForAYear(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(1, 0, 0) }

// ClientTLS is nil if the cluster has no TLS.
func (c *Cluster) ClientTLS() *tls.Config {
	if !c.TLS {
		return nil
	}
	return &tls.Config{RootCAs: c.ca.Pool()}
}

func (c *Cluster) logger(name string) *slog.Logger {
	handler := slog.DiscardHandler
	if *showLog {
		handler = slog.NewTextHandler(c.t.Output(), nil)
	}
	if c.Counted {
		handler = slog.NewMultiHandler(handler, lineCounter{&c.logLines})
	}
	return slog.New(handler).With("at", name)
}

// options returns the configuration for the next start of a member.
func (c *Cluster) options(m *Member) config.Config {
	cfg := config.Default()
	cfg.Name, cfg.Logger = m.Name, c.logger(m.Name)
	cfg.ListenClientURLs = []url.URL{*c.url(m.addr, clientPort)}
	cfg.ListenPeerURLs = []url.URL{*c.url(m.addr, peerPort)}
	cfg.AdvertiseClientURLs = cfg.ListenClientURLs
	cfg.InitialAdvertisePeerURLs = cfg.ListenPeerURLs
	listed := c.Members[:c.Voters]
	if m.joins && !c.Autopilot {
		listed, cfg.InitialClusterState = c.Members, config.ClusterExisting
	}
	var names []string
	for _, other := range listed {
		names = append(names, other.Name+"="+other.PeerURL())
	}
	cfg.InitialCluster = strings.Join(names, ",")
	cfg.BcryptCost, cfg.RedirectClients = bcrypt.MinCost, !c.NoRedirects
	if c.TLS {
		cfg.ClientTLS, cfg.PeerTLS = m.tls, m.tls
		cfg.PeerTLS.TrustedCAFile, cfg.PeerTLS.ClientCertAuth = c.ca.File, true
	}
	cfg.AuthTokenTTL = cmp.Or(int(c.TokenTTL.Seconds()), cfg.AuthTokenTTL)
	if c.JWT {
		key := filepath.Join(c.dir, m.Name+"-jwt.key") // members start at the same time
		require.NoError(c.t, os.WriteFile(key, []byte(JWTKey), 0o600))
		cfg.AuthToken = fmt.Sprintf("jwt,sign-method=HS256,priv-key=%s,ttl=%ds", key,
			cfg.AuthTokenTTL)
	}
	if c.Autopilot {
		cfg.Autopilot = config.AutopilotConfig{Enabled: true, ReplaceAfter: ReplaceAfter}
		cfg.ClusterSecret = c.secret
	}
	if c.Archive {
		cfg.Archive.URL, cfg.Archive.KeyFile = c.ArchiveURL, archive.NoKey
	}
	if c.LocalHistory {
		cfg.HistoryKeep = time.Hour
	}
	if cfg.MemoryLimit = 16 * MemoryLimit; c.LittleMemory {
		cfg.MemoryLimit = MemoryLimit
	}
	if c.Configure != nil {
		c.Configure(m, &cfg)
	}
	return cfg
}

func (c *Cluster) enablePasswords() {
	k := c.Etcd(c.Members[0].URL())
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	_, err := k.UserAdd(ctx, User, Password)
	require.NoError(c.t, err)
	_, err = k.UserGrantRole(ctx, User, "root")
	require.NoError(c.t, err)
	_, err = k.AuthEnable(ctx)
	require.NoError(c.t, err)
	c.locked = true
	time.Sleep(time.Second) // each member has to apply the change before it gets a login
}

func (c *Cluster) proxyOptions(name string, addr netip.Addr) config.Config {
	host := c.net.Host(addr)
	cfg := config.Default()
	cfg.SetEnv(config.Env{Listen: host.Listen, Dial: host.Dial})
	cfg.Logger, cfg.ClientTLS = c.logger(name), c.certificate(addr)
	cfg.ListenClientURLs = []url.URL{*c.url(addr, clientPort)}
	return cfg
}

// startV2Proxy needs a cluster without autopilot, because the proxy knows no cluster secret.
func (c *Cluster) startV2Proxy() {
	cfg := c.proxyOptions("v2-proxy", address(proxyNet, 2))
	cfg.Proxy.Mode, cfg.DataDir = config.ProxyOn, filepath.Join(c.dir, "v2-proxy")
	cfg.InitialCluster = c.options(c.Members[0]).InitialCluster
	if c.TLS {
		cfg.PeerTLS = cfg.ClientTLS
		cfg.ClientTLS, cfg.PeerTLS.TrustedCAFile = config.TLSConfig{}, c.ca.File
		cfg.ListenClientURLs[0].Scheme = "http"
	}
	proxy, err := server.StartProxy(context.Background(), cfg)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, proxy.Stop()) })
}

func (c *Cluster) startProxy() {
	cfg := c.proxyOptions("proxy", address(proxyNet, 1))
	to := server.GRPCProxyConfig{Endpoints: c.URLs(), MaxSendBytes: cfg.MaxRequestBytes,
		MaxRecvBytes: 1 << 30}
	if c.TLS {
		to.CAFile = c.ca.File
	}
	proxy, err := server.StartGRPCProxy(cfg, to)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, proxy.Stop()) })
}
