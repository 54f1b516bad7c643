package peer

import (
	"cmp"
	"context"
	"errors"
	"net/http"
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

// AcceptRemoval ends this member on the word of the one at an address.
func (t *Transport) AcceptRemoval(address string) {
	t.removedBy.CompareAndSwap(nil, &address)
	t.log.Error("a peer says that this member was removed from the cluster", "url", address)
	t.cfg.Raft.Expelled(errRemoved)
}

// RemovedBy returns the first address of AcceptRemoval, or "".
func (t *Transport) RemovedBy() string { return *cmp.Or(t.removedBy.Load(), new("")) }
