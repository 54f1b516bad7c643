// Package peer connects the members of a cluster. It speaks etcd's peer protocol, so that a cluster
// can have members of both kinds.
//
// Each member opens two streams from each other member: one for log entries, one for all other
// messages. A stream is an HTTP response without an end. Messages for which there is no stream are
// sent in a request of their own, and so are snapshots. Between two cairns, a third stream carries
// the frequent calls: renewals of leases, and reports.
//
// The package does not interpret messages and stores nothing. It drops messages that cannot be sent
// soon, and tells raft.
//
// The protocol is described in docs/format/peer.md.
package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/peer/admission"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

// Config configures a Transport.
type Config struct {
	ID        cluster.ID
	ClusterID cluster.ID
	// PeerURLs are this member's own URLs. They are sent with requests, so that a member that does
	// not know this one yet can answer.
	PeerURLs []string
	// Version and MinClusterVersion are complete versions, such as 3.7.3 and 3.0.0. New panics for
	// other texts, because etcd members would panic when they receive them.
	Version           string
	MinClusterVersion string

	// Memory is for the messages that arrive in requests; nil stands for the usual size.
	Memory *memory.Pool

	Raft   Raft
	Member Member
	// Inbox gets the messages of the streams. If it is nil, Raft.Process does.
	Inbox Inbox
	// Callee answers on the stream of calls. If it is nil, other members send requests.
	Callee Callee
	// ChecksRemoval is set if the member reads RemovalClaims. Otherwise it believes each peer.
	ChecksRemoval bool
	// Holds returns the position of this member. nil stands for a member without data.
	Holds func() history.Position
	// TLS returns the configuration for one dialed connection. nil means Go's default.
	TLS func() *tls.Config
	// Keys has the cluster secrets; nil for none. The listener must check them as well.
	Keys *clustersecret.Keys
	// Keyring tells members from strangers at the routes of raft and leases. If it is nil, the
	// Transport is like an etcd: it signs nothing, and serves everybody.
	Keyring *admission.Keyring
	// HasCredentials reports whether the connection of a request proves a member. nil means never.
	HasCredentials func(*http.Request) bool

	// DialTimeout limits the time for opening a connection. The default is 2 s.
	DialTimeout time.Duration
	// ReadTimeout and WriteTimeout limit the time without a byte on a connection. The default is
	// defaultTimeout.
	ReadTimeout  time.Duration
	WriteTimeout time.Duration
	// LocalAddr is the address from which this member connects to others. If nil: the system
	// chooses one.
	LocalAddr net.Addr
	// Dial opens connections. If it is nil, the operating system does.
	Dial Dialer

	Logger  *slog.Logger // nil for no log
	Metrics *Metrics     // nil for no metrics
}

func (c Config) withDefaults() Config {
	set := func(d *time.Duration, v time.Duration) {
		if *d <= 0 {
			*d = v
		}
	}
	set(&c.DialTimeout, 2*time.Second)
	set(&c.ReadTimeout, defaultTimeout)
	set(&c.WriteTimeout, defaultTimeout)
	if c.Holds == nil {
		c.Holds = func() history.Position { return history.Position{} }
	}
	if c.HasCredentials == nil {
		c.HasCredentials = func(*http.Request) bool { return false }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

const (
	// defaultTimeout is the default of ReadTimeout and WriteTimeout.
	defaultTimeout = 5 * time.Second
	// maxRemotes limits the number of remotes. The one that was not used for the longest time is
	// removed first.
	maxRemotes = 64
	// maxSnapshots limits the snapshots that are sent at the same time.
	maxSnapshots = 16
)

var errStopped = errors.New("peer: stopped")

// Transport connects this member with the others. Any goroutine may call its methods.
type Transport struct {
	cfg       Config
	me        *identity
	log       *slog.Logger
	ctx       context.Context
	cancel    context.CancelFunc
	streams   *transports
	pipeline  *transports
	snapshots *transports
	pieces    *transports
	sending   chan struct{} // holds a value for each snapshot that is being sent
	serving   limits
	problems  logging.Repeated // that other members cause
	removedBy atomic.Pointer[string]
	claims    chan RemovalClaim

	// arrival is the transfer that is being received, or the last one; nil before the first.
	arrival atomic.Pointer[arrival]

	sent     traffic // sent append messages
	received traffic // received append messages

	// peers has the members and the remotes. The map is never changed, only replaced. That needs
	// mu.
	peers atomic.Pointer[map[cluster.ID]*peer]
	// hasList is set if the last list of members was not empty.
	hasList atomic.Bool

	mu      sync.Mutex
	stopped bool
	wg      sync.WaitGroup // counts goroutines and running requests
}

// New returns a Transport without peers. It starts no goroutine.
func New(cfg Config) *Transport {
	cfg = cfg.withDefaults()
	if cfg.Inbox == nil {
		cfg.Inbox = passingInbox{cfg.Raft}
	}
	me, err := newIdentity(&cfg)
	if err != nil {
		panic(fmt.Sprintf("expected versions that every member can read: %v", err))
	}
	log := cfg.Logger.With("logger", "peer", "local-member-id", cfg.ID.String())
	t := &Transport{cfg: cfg, me: me, log: log, problems: logging.Repeated{Log: log},
		sending: make(chan struct{}, maxSnapshots)}
	t.serving.init(cfg.Memory)
	t.claims = make(chan RemovalClaim, maxRemotes)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	common := transportsConfig{keys: cfg.Keys, tls: cfg.TLS, dial: cfg.DialTimeout,
		from: cfg.LocalAddr, write: cfg.WriteTimeout, open: cfg.Dial}
	streams := common
	pipeline := common
	streams.read, streams.readBuffer = cfg.ReadTimeout, readBuffer
	pipeline.idle = pipelineWorkers
	t.streams = newTransports(streams)
	t.pipeline = newTransports(pipeline)
	t.snapshots = newTransports(common)
	pieces := pipeline
	pieces.answer = 6 * cfg.ReadTimeout // a slow link may still hold a whole piece
	t.pieces = newTransports(pieces)
	t.peers.Store(&map[cluster.ID]*peer{})
	return t
}

// SetPeers sets the members to connect with. It connects with new members, updates the URLs of
// others, and disconnects from members that are not in the list. It does not wait for the end of
// their goroutines.
func (t *Transport) SetPeers(members []cluster.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.setPeers(members)
}

// setPeers needs the lock.
func (t *Transport) setPeers(members []cluster.Member) {
	if t.stopped {
		return
	}
	t.hasList.Store(len(members) > 0)
	if t.cfg.Keyring != nil {
		t.cfg.Keyring.SetMembers(members)
	}
	old := *t.peers.Load()
	next := make(map[cluster.ID]*peer, len(members))
	for _, m := range members {
		if m.ID == t.cfg.ID || next[m.ID] != nil {
			continue
		}
		p := old[m.ID]
		if p == nil || p.temporary {
			p = newPeer(t, m.ID, false)
			p.log.Info("added remote peer", "remote-peer-urls", m.PeerURLs)
		}
		if p.addrs.set(parseURLs(m.PeerURLs)) && p == old[m.ID] {
			p.log.Info("updated remote peer", "updated-remote-peer-urls", m.PeerURLs)
		}
		next[m.ID] = p
	}
	var gone, added []*peer
	for id, p := range old {
		switch {
		case next[id] == p:
		case p.temporary && next[id] == nil:
			next[id] = p
		default:
			gone = append(gone, p)
		}
	}
	for id, p := range next {
		if old[id] != p {
			added = append(added, p)
		}
	}
	t.peers.Store(&next)
	for _, p := range gone {
		p.stop()
		if next[p.id] == nil { // a remote that has become a member keeps its series
			p.peerMetrics.drop()
		}
	}
	for _, p := range added {
		p.start()
	}
}

// addRemote stores the URLs of a sender that is not a known member: this member's list may be out
// of date. A remote gets messages only through its pipeline.
func (t *Transport) addRemote(id cluster.ID, urls []string) {
	known := t.peer(id)
	if id == 0 || id == t.cfg.ID || known != nil && !known.temporary || t.cfg.Raft.Removed(id) {
		return
	}
	parsed := parseURLs(urls)
	if len(parsed) == 0 {
		return
	}
	if known != nil {
		known.addrs.set(parsed)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped || t.peer(id) != nil {
		return
	}
	next := maps.Clone(*t.peers.Load())
	var oldest *peer
	count := 0
	for _, p := range next {
		if p.temporary {
			if count++; oldest == nil || p.used.Load() < oldest.used.Load() {
				oldest = p
			}
		}
	}
	if count >= maxRemotes {
		delete(next, oldest.id)
		oldest.stop()
		oldest.peerMetrics.drop()
	}
	p := newPeer(t, id, true)
	p.addrs.set(parsed)
	p.used.Store(time.Now().UnixNano())
	next[id] = p
	t.peers.Store(&next)
	p.log.Info("added new remote peer", "remote-peer-urls", p.addrs.list())
}

// ListedURLs returns the addresses of another member. A sender that has only named itself has none.
func (t *Transport) ListedURLs(id cluster.ID) []string {
	if p := t.peer(id); p != nil && !p.temporary {
		return p.addrs.list()
	}
	return nil
}

func (t *Transport) peer(id cluster.ID) *peer { return (*t.peers.Load())[id] }

// Send writes or queues messages for their receivers, and never blocks. It drops a message if the
// receiver is unknown, or if its queue is full; then it calls Raft.Unreachable. The caller must not
// change the messages afterwards.
func (t *Transport) Send(msgs []*raftpb.Message) {
	peers := *t.peers.Load()
	var touched [8]*streamWriter
	n := 0
	for _, m := range msgs {
		p := peers[cluster.ID(m.GetTo())]
		if p == nil {
			continue
		}
		l := p.send(m)
		if l == nil || slices.Contains(touched[:n], l) {
			continue
		}
		if n == len(touched) {
			l.signal()
			continue
		}
		touched[n] = l
		n++
	}
	// All messages are queued first, so that those for one peer share a write.
	for _, l := range touched[:n] {
		l.signal()
	}
}

// ActiveSince returns the time since when a peer is active. It returns false if the peer is not
// active.
func (t *Transport) ActiveSince(id cluster.ID) (time.Time, bool) {
	p := t.peer(id)
	if p == nil {
		return time.Time{}, false
	}
	s := p.status.get()
	return s.ActiveSince, s.Active
}

// Etcd returns a peer that runs etcd, if there is one. A peer that has never connected is assumed
// to run cairn.
func (t *Transport) Etcd() (cluster.ID, bool) {
	for _, p := range *t.peers.Load() {
		if p.abilities().etcd() && !p.temporary {
			return p.id, true
		}
	}
	return 0, false
}

// IsCairn reports whether a peer runs cairn. known is false until the peer has connected.
func (t *Transport) IsCairn(id cluster.ID) (is, known bool) {
	a := t.peer(id).abilities()
	return a.cairn, a.heard
}

// WithoutLimits returns a peer that does not enforce quotas. If there is none, it returns a peer
// that has never connected, and silent is true.
func (t *Transport) WithoutLimits() (id cluster.ID, silent, found bool) {
	for _, p := range *t.peers.Load() {
		switch a := p.abilities(); {
		case a.cairn:
		case a.heard:
			return p.id, false, true
		default:
			id = p.id
			silent = true
			found = true
		}
	}
	return id, silent, found
}

// Peers returns the status of every peer, in the order of IDs.
func (t *Transport) Peers() []Status {
	var out []Status
	for _, p := range *t.peers.Load() {
		s := p.status.get()
		s.ID = p.id
		s.Temporary = p.temporary
		s.URLs = p.addrs.list()
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b Status) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	return out
}

// Stop ends all goroutines and running requests, and waits for them. Later requests are refused.
func (t *Transport) Stop() {
	t.mu.Lock()
	if !t.stopped {
		t.stopped = true
		t.cancel()
		for _, p := range *t.peers.Load() {
			p.stop()
		}
		t.peers.Store(&map[cluster.ID]*peer{})
	}
	t.mu.Unlock()
	t.wg.Wait()
	t.streams.close()
	t.pipeline.close()
	t.snapshots.close()
	t.pieces.close()
}

// enter counts the start of a request. It returns false if the Transport has stopped.
func (t *Transport) enter() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return false
	}
	t.wg.Add(1)
	return true
}

// spawn runs f in a goroutine that Stop waits for. It returns false if the Transport has stopped.
func (t *Transport) spawn(f func()) bool {
	if !t.enter() {
		return false
	}
	go func() {
		defer t.wg.Done()
		f()
	}()
	return true
}
