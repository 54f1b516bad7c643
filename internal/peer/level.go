package peer

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// abilities is what a peer has announced. The zero value means that it has not connected yet.
type abilities struct {
	heard bool
	cairn bool
	level wire.Level // 0 for an etcd

	earlyTokens bool // see Transport.Tokens
}

func (a abilities) etcd() bool   { return a.heard && !a.cairn }
func (a abilities) level0() bool { return a.cairn && a.level == wire.Level0 }

// abilities may be called for a nil peer.
func (p *peer) abilities() abilities {
	if p != nil {
		if a := p.announced.Load(); a != nil {
			return *a
		}
	}
	return abilities{}
}

// announcement has the headers with which this member announces its level. Levels 0 and 1 read
// only the first three.
var announcement = [][2]string{{headerV2, "1"}, {headerLimits, "1"}, {headerOrder, "1"},
	{headerLevel, strconv.Itoa(int(wire.CurrentLevel))}}

// readCapabilities reads the level of the peer from the headers of a request or a response.
func (p *peer) readCapabilities(h http.Header) { p.announced.Store(new(abilitiesOf(h))) }

func abilitiesOf(h http.Header) abilities {
	a := abilities{heard: true, cairn: h.Get(headerV2) != ""}
	if n, err := strconv.ParseUint(h.Get(headerLevel), 10, 16); err == nil {
		a.cairn, a.level = true, wire.Level(n)
	} else if h.Get(headerOrder) != "" {
		a.level = wire.Level1
	}
	a.earlyTokens = !a.cairn && makesEarlyTokens(h.Get(headerVersion))
	return a
}

const (
	level0Version = "3.7.3"        // the X-Server-Version of level 0
	level0Path    = "/cairn/image" // without a cluster ID, level 0 answers 412 and an etcd 404
)

// readStreamHead is readCapabilities for the response that begins a stream. There, level 0 sends
// the same headers as an etcd. One more request tells them apart before the first message is read.
func (p *peer) readStreamHead(u *url.URL, h http.Header) error {
	if h.Get(headerV2) == "" && h.Get(headerVersion) == level0Version {
		ctx, cancel := context.WithTimeout(p.ctx, readWithin)
		defer cancel()
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, at(u, level0Path), nil)
		if err != nil {
			return err
		}
		req.Close = true
		resp, err := p.t.streams.RoundTrip(req)
		if err != nil {
			return err
		}
		_ = resp.Body.Close()
		if resp.StatusCode == http.StatusPreconditionFailed {
			h.Set(headerV2, "1")
		}
	}
	p.readCapabilities(h)
	return nil
}

// translate returns a message for or from the peer. If the peer has level 0, it returns a copy with
// the entries that form gives.
func (p *peer) translate(
	m *raftpb.Message, form func([]*raftpb.Entry) []*raftpb.Entry,
) *raftpb.Message {
	if !p.abilities().level0() || m.GetType() != raftpb.MsgApp && m.GetType() != raftpb.MsgProp {
		return m
	}
	return &raftpb.Message{Type: m.Type, To: m.To, From: m.From, Term: m.Term, LogTerm: m.LogTerm,
		Index: m.Index, Commit: m.Commit, Context: m.Context, Entries: form(m.Entries)}
}

// Level returns the protocol level of a peer. It is 0 if the peer is not known to run cairn.
func (t *Transport) Level(id cluster.ID) wire.Level { return t.peer(id).abilities().level }
