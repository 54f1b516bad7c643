package peer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/peer/admission"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// peer is one other member. Two goroutines open and read its streams, one probes it, and each
// stream that it has opened has two more. Each stream of calls has one. They end with ctx. A remote
// is a peer that is not a known member; it has no goroutines and gets messages only through its
// pipeline.
type peer struct {
	t         *Transport
	id        cluster.ID
	temporary bool
	log       *slog.Logger
	ctx       context.Context
	cancel    context.CancelFunc

	link          *admission.Link // nil without Config.Keyring
	addrs         addresses
	status        status
	peerMetrics   peerMetrics
	followerStats followerStats

	// app and message write the streams. They are nil until the peer has opened them.
	app       atomic.Pointer[streamWriter]
	message   atomic.Pointer[streamWriter]
	pipeline  pipeline
	expelled  atomic.Bool // it has made a RemovalClaim that was not dismissed
	announced atomic.Pointer[abilities]
	used      atomic.Int64 // time of the last message to a remote, as Unix time in nanoseconds
	// caller and callServer are the streams of calls to the peer and from it, or nil.
	caller     atomic.Pointer[caller]
	callServer atomic.Pointer[callServer]
	// refused is set if its last stream was that of a release before the previous one.
	refused atomic.Bool

	departureMu sync.Mutex
	departure   *departure // nil if no snapshot is being sent
}

// newPeer returns a peer. The caller holds the Transport's lock.
func newPeer(t *Transport, id cluster.ID, temporary bool) *peer {
	p := &peer{t: t, id: id, temporary: temporary, log: t.log.With("remote-peer-id", id.String()),
		peerMetrics: t.cfg.Metrics.of(t.cfg.ID, id)}
	p.ctx, p.cancel = context.WithCancel(t.ctx)
	p.pipeline.p = p
	if t.cfg.Keyring != nil {
		p.link = t.cfg.Keyring.Link(id)
	}
	return p
}

// start starts the goroutines of a member. The caller holds the Transport's lock.
func (p *peer) start() {
	run := func(f func()) {
		p.t.wg.Add(1)
		go func() {
			defer p.t.wg.Done()
			f()
		}()
	}
	run(newStreamReader(p, streamApp).run)
	run(newStreamReader(p, streamMessage).run)
	run((&prober{p: p}).run)
}

func (p *peer) stop() {
	p.cancel()
	p.closeStreams()
	p.pipeline.stop()
	if p.status.deactivate(time.Now(), errStopped, afterAllContacts) {
		p.peerMetrics.active(false)
	}
	p.log.Info("removed remote peer")
}

// closeStreams ends the streams that this member writes.
func (p *peer) closeStreams() {
	for _, l := range []*streamWriter{p.app.Load(), p.message.Load()} {
		if l != nil {
			l.close()
		}
	}
}

// send passes a message to a stream or to the pipeline. It returns the stream, so that the caller
// can signal it.
func (p *peer) send(m *raftpb.Message) *streamWriter {
	switch m.GetType() {
	case raftpb.MsgSnap:
		p.dropped(1)
		p.t.cfg.Raft.SnapshotSent(p.id,
			errors.New("peer: a snapshot is not sent without its image"))
		return nil
	case raftpb.MsgApp:
		if l := p.app.Load(); l != nil && l.push(m) {
			return l
		}
	}
	if l := p.message.Load(); l != nil && l.push(m) {
		return l
	}
	if p.temporary {
		p.used.Store(time.Now().UnixNano())
	}
	if p.refused.Load() { // a request for a vote could depose its leader
		p.dropped(1)
		return nil
	}
	p.pipeline.push(m)
	return nil
}

// dropped counts messages that were not sent, and tells raft.
func (p *peer) dropped(n int) {
	p.peerMetrics.notSent(n)
	p.t.cfg.Raft.Unreachable(p.id)
}
