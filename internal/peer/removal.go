package peer

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// SaysRemoved reports whether the member at a URL says that it has removed this one. That member
// need not be a known peer. Each release answers so to a request for a stream, after it has
// compared clusters and histories. The request names no receiver, so no stream begins.
func (t *Transport) SaysRemoved(ctx context.Context, via *Client, url string) bool {
	head := t.requestHead()
	head.Del(headerPeerURLs) // or the other member would prepare to send messages there
	path := pathStream + streamMessage.name() + "/" + t.cfg.ID.String()
	a, err := via.ask(ctx, http.MethodGet, url, path, head, nil)
	return err == nil && errors.Is(t.me.refusal(a), errRemoved)
}

// RemovalClaim is the word of the process at a peer's address that this member was removed. That
// process need not be the peer.
type RemovalClaim struct {
	Peer cluster.ID
	URL  string
	Host string // of the URL
	// Dismiss lets the address make its next claim.
	Dismiss func()
}

// RemovalClaims is for Config.ChecksRemoval. Each claim needs AcceptRemoval or Dismiss.
func (t *Transport) RemovalClaims() <-chan RemovalClaim { return t.claims }

func (p *peer) claimRemoval(a answer) {
	if !p.t.cfg.ChecksRemoval {
		p.t.AcceptRemoval(a.host)
		return
	}

	claim := RemovalClaim{Peer: p.id, URL: a.scheme + "://" + a.host, Host: a.host,
		Dismiss: func() { p.expelled.Store(false) }}
	select {
	case p.t.claims <- claim:
	default:
		claim.Dismiss()
	}
}

// AcceptRemoval ends this member on the word of the one at an address.
func (t *Transport) AcceptRemoval(address string) {
	t.removedBy.CompareAndSwap(nil, &address)
	t.log.Error("a peer says that this member was removed from the cluster", "url", address)
	t.cfg.Raft.Expelled(errRemoved)
}

// RemovedBy returns the first address of AcceptRemoval, or "".
func (t *Transport) RemovedBy() string { return *cmp.Or(t.removedBy.Load(), new("")) }
