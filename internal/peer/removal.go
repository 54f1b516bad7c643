package peer

import (
	"context"
	"errors"
	"net/http"
)

// AskIfRemoved calls Raft.Expelled if the member at a URL has removed this one. That member need
// not be a known peer. Each release answers so to a request for a stream, after it has compared
// clusters and histories. The request names no receiver, so no stream begins.
func (t *Transport) AskIfRemoved(ctx context.Context, via *Client, url string) {
	head := t.requestHead()
	head.Del(headerPeerURLs) // or the other member would prepare to send messages there
	path := pathStream + streamMessage.name() + "/" + t.cfg.ID.String()
	a, err := via.ask(ctx, http.MethodGet, url, path, head, nil)
	if err == nil && errors.Is(t.me.refusal(a), errRemoved) {
		t.log.Error("a peer says that this member was removed from the cluster", "url", url)
		t.cfg.Raft.Expelled(errRemoved)
	}
}
