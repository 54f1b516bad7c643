package host

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// lan joins real hosts in one bubble of virtual time. It sends each message through the codec of
// package peer, and delivers it after a short time. As there, entries and other messages have a
// stream each, whose reader does the work for them.
type lan struct {
	mu   sync.Mutex
	rigs map[uint64]*rig
	stop chan struct{}
	// hold keeps a message back if it returns true. It may be nil.
	hold func(*raftpb.Message) bool
	// etcd makes members treat proposals as an etcd does, which does not know their term.
	etcd atomic.Bool
}

// lanDelay is how long a message is under way.
const lanDelay = 200 * time.Microsecond

type lanStream struct {
	to      uint64
	entries bool
}

// port is one member's transport.
type port struct {
	nowhere
	id     cluster.ID
	lan    *lan
	out    map[lanStream]*mailbox[*raftpb.Message]
	codecs map[uint64]*peer.Loopback
	// requests are requests of other members that are being answered.
	requests sync.WaitGroup
}

// Stop waits for the requests, as peer.Transport does.
func (p *port) Stop() { p.requests.Wait(); p.nowhere.Stop() }

func (p *port) Send(ms []*raftpb.Message) {
	for _, m := range ms {
		s := lanStream{m.GetTo(), m.GetType() == raftpb.MsgApp}
		box := p.out[s]
		if box == nil {
			box = newMailbox[*raftpb.Message]()
			p.out[s] = box
			go p.lan.carry(s, box)
		}
		if p.codecs[s.to] == nil {
			p.codecs[s.to] = peer.NewLoopback(p.id, cluster.ID(s.to))
		}
		decoded, err := p.codecs[m.GetTo()].Carry(m)
		if err != nil {
			panic(err)
		}
		box.put(decoded)
	}
}

func (p *port) IsCairn(cluster.ID) (is, known bool) { return !p.lan.etcd.Load(), true }

func (p *port) Level(cluster.ID) wire.Level {
	if p.lan.etcd.Load() {
		return 0
	}
	return wire.CurrentLevel
}

func (l *lan) carry(s lanStream, box *mailbox[*raftpb.Message]) {
	relieve := func() { go l.carry(s, box) }
	for {
		select {
		case <-l.stop:
			return
		case <-box.wake:
		}
		time.Sleep(lanDelay)
		ms, _ := box.take(nil)
		var receiver *Host
		for _, m := range ms {
			if h := l.receiverOf(m); h != nil {
				receiver = h
				_ = NewInbox(h).Add(context.Background(), m)
			}
		}
		if receiver != nil && NewInbox(receiver).Work(s.entries, relieve) {
			return
		}
	}
}

// deliver brings a message beside the streams.
func (l *lan) deliver(m *raftpb.Message) {
	if h := l.receiverOf(m); h != nil {
		_ = h.Process(context.Background(), m)
	}
}

// receiverOf returns nil if the message does not arrive.
func (l *lan) receiverOf(m *raftpb.Message) *Host {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.rigs[m.GetTo()]
	held := l.hold != nil && l.hold(m)
	if l.etcd.Load() && m.GetType() == raftpb.MsgProp {
		m.LogTerm = nil
	}
	if r == nil || held {
		return nil
	}
	return r.h
}

// actAsEtcd sets what the members take each other for. It waits for the rounds that are under way:
// they have seen a cairn lead, and a real leader does not become an etcd within its term.
func (l *lan) actAsEtcd(etcd bool) {
	l.etcd.Store(etcd)
	synctest.Wait()
}

// keep sets the rule that holds messages back; nil holds none.
func (l *lan) keep(hold func(*raftpb.Message) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hold = hold
}

// isolate keeps back everything from and to a member.
func (l *lan) isolate(h *Host) {
	id := uint64(h.MemberID())
	l.keep(func(m *raftpb.Message) bool { return m.GetFrom() == id || m.GetTo() == id })
}

func (l *lan) join(r *rig) *Host {
	r.connect = func(h *Host) Transport {
		return &port{
			id:     h.MemberID(),
			lan:    l,
			out:    map[lanStream]*mailbox[*raftpb.Message]{},
			codecs: map[uint64]*peer.Loopback{},
		}
	}
	r.start()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rigs[uint64(r.h.MemberID())] = r
	return r.h
}

// inCluster runs f with a cluster of members of these names. hs[0] leads.
func inCluster(t *testing.T, names string, f func(t *testing.T, l *lan, hs []*Host)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lan{rigs: map[uint64]*rig{}, stop: make(chan struct{})}
		all := strings.Fields(names)
		var hs []*Host
		for i := range all {
			hs = append(hs, l.join(prepareRig(t, slices.Concat(all[i:], all[:i])...)))
		}
		defer func() {
			for _, r := range l.rigs {
				_ = r.h.Stop()
			}
			close(l.stop)
			time.Sleep(time.Second)
		}()
		time.Sleep(5 * time.Second)
		slices.SortStableFunc(hs, func(a, b *Host) int {
			return cmp.Compare(b.shared.Status().LeadTerm, a.shared.Status().LeadTerm)
		})
		f(t, l, hs)
	})
}

// askThrough gives a running member its way to ask the others. It first waits for the questions
// that are under way, because each one reads that field in a goroutine of its own.
func askThrough(t *testing.T, h *Host, others Others) {
	synctest.Wait()
	require.NoError(t, h.inRound(t.Context(), func(*replica.Replica) { h.cfg.Others = others }))
}

// holdApplier keeps a member from applying entries until the function it returns is called.
func holdApplier(h *Host) (release func()) {
	gate := make(chan struct{})
	h.applies.put(applyWork{call: func() { <-gate }})
	return func() { close(gate) }
}

func propose(t *testing.T, h *Host, kind wire.Kind, m proto.Message) {
	t.Helper()
	_, err := h.ProposeMessage(t.Context(), kind, m)
	require.NoError(t, err)
}

func putKey(t *testing.T, h *Host, key string) {
	t.Helper()
	propose(t, h, wire.KindPut, &pb.PutRequest{Key: []byte(key)})
}

func grantLease(t *testing.T, h *Host, id, ttl int64) {
	t.Helper()
	propose(t, h, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: id, TTL: ttl})
}

// renew renews a lease as the v3 API does.
func renew(ctx context.Context, h *Host, id int64) (ttlSeconds int64, _ error) {
	if ttl, ok := h.RenewAtOnce(id); ok {
		return ttl, nil
	}
	for range h.RequestTimeout() / askAgain {
		ttls, err := h.Renew(ctx, []int64{id})
		if err != nil {
			return 0, err
		}
		if ttls[0] != wire.LeaseEnding {
			return ttls[0], nil
		}
		time.Sleep(askAgain)
	}
	return 0, wire.ErrTimeout
}

func hasLease(h *Host, id int64) bool {
	_, ok := h.View().Leases.Get(id)
	return ok
}

// nextLeader waits until another member than the former leader leads.
func nextLeader(hs []*Host) *Host {
	for {
		for _, h := range hs[1:] {
			if h.shared.Status().Acts {
				return h
			}
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// lanOthers asks the members of a lan.
type lanOthers struct{ lan *lan }

func (o lanOthers) host(url string) (*Host, error) {
	o.lan.mu.Lock()
	defer o.lan.mu.Unlock()
	for _, r := range o.lan.rigs {
		if m, ok := r.h.View().Cluster.Member(r.h.MemberID()); ok && slices.Contains(m.PeerURLs,
			url) {
			return r.h, nil
		}
	}
	return nil, wire.ErrNotLeader
}

func (o lanOthers) Renew(
	ctx context.Context, url string, via wire.Forwarder, ids []int64,
) ([]int64, error) {
	h, err := o.host(url)
	if err != nil || !h.IsLeader() {
		return nil, wire.ErrNotPrimary // as peer.Client
	}
	return h.RenewForPeer(ctx, via, ids)
}

func (o lanOthers) TimeToLive(
	context.Context, string, int64, bool,
) (*pb.LeaseTimeToLiveResponse, error) {
	return nil, wire.ErrNotLeader
}

func (o lanOthers) Promote(context.Context, string, cluster.ID) ([]cluster.Member, error) {
	return nil, wire.ErrNotLeader
}

func (o lanOthers) Version(context.Context, string) (server, cluster string, err error) {
	return "3.7.0", "3.7.0", nil
}

func (o lanOthers) Digest(
	_ context.Context, url string, _ cluster.ID, since, index uint64,
) (digest.Report, error) {
	h, err := o.host(url)
	if err != nil {
		return digest.Report{}, err
	}
	return h.View().DigestReport(since, index)
}

func (o lanOthers) CatchUp(ctx context.Context, url string) error {
	h, err := o.host(url)
	if err != nil {
		return err
	}
	return h.Read(ctx)
}

func (o lanOthers) HashKV(
	ctx context.Context, url string, _ cluster.ID, rev int64, compacted *int64,
) (*pb.HashKVResponse, error) {
	h, err := o.host(url)
	if err != nil {
		return nil, err
	}
	x, err := h.HashAfter(ctx, rev, compacted)
	return &pb.HashKVResponse{Hash: x.Hash, HashRevision: x.Rev, CompactRevision: x.CompactRev,
		Header: &pb.ResponseHeader{Revision: h.KV().Rev()}}, err
}
