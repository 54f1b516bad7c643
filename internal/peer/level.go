package peer

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// abilities is what a peer has announced. The zero value means that it has not connected yet.
type abilities struct {
	heard   bool
	cairn   bool
	level   wire.Level // 0 for an etcd
	release string     // empty for an etcd, and for a cairn that is too old
	calls   bool       // only the response that begins a stream tells it

	earlyTokens bool // see Transport.Tokens
}

func (a abilities) etcd() bool { return a.heard && !a.cairn }

// abilities may be called for a nil peer.
func (p *peer) abilities() abilities {
	if p != nil {
		if a := p.announced.Load(); a != nil {
			return *a
		}
	}
	return abilities{}
}

// announcement has the headers with which this member announces its level and its release.
var announcement = [][2]string{{headerV2, "1"}, {headerRelease, buildinfo.Version},
	{headerLevel, strconv.Itoa(int(wire.CurrentLevel))}}

// readCapabilities reads the level of the peer from the headers of a request or a response.
func (p *peer) readCapabilities(h http.Header) { p.announced.Store(new(abilitiesOf(h))) }

func abilitiesOf(h http.Header) abilities {
	a := abilities{heard: true, cairn: h.Get(headerV2) != "", release: h.Get(headerRelease)}
	if n, err := strconv.ParseUint(h.Get(headerLevel), 10, 16); err == nil {
		a.cairn, a.level = true, wire.Level(n)
	}
	a.calls = slices.Contains(h.Values(headerCalls), callsProtocol)
	a.earlyTokens = !a.cairn && makesEarlyTokens(h.Get(headerVersion))
	return a
}

// Level returns the protocol level of a peer. It is 0 if the peer is not known to run cairn.
func (t *Transport) Level(id cluster.ID) wire.Level { return t.peer(id).abilities().level }
