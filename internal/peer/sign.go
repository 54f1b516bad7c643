package peer

import (
	"net/http"
	"net/url"
	"slices"
)

// roundTrip sends a request to a route that is only for members. If the peer has started anew, it
// signs the new challenge and sends the request once more: the peer has not read it.
func (p *peer) roundTrip(way *transports, req *http.Request) (*http.Response, error) {
	if p.link == nil {
		return way.RoundTrip(req)
	}
	req = req.Clone(req.Context()) // callers share headers
	signed := p.link.Sign(req.Header)
	resp, err := way.RoundTrip(req)
	if err != nil || p.link.TakeChallenge(resp.Header) == signed || resp.StatusCode != statusRetry {
		return resp, err
	}

	again := req.Clone(req.Context())
	if req.Body != nil && req.Body != http.NoBody {
		if req.GetBody == nil {
			return resp, nil // raft sends a snapshot again by itself
		}
		if again.Body, err = req.GetBody(); err != nil {
			return resp, nil
		}
	}
	_ = resp.Body.Close()
	p.link.Sign(again.Header)
	return way.RoundTrip(again)
}

// meet learns from the response to a request for a stream whether the peer signs, and with which
// key. A web server at its address must not open the port, so only the statuses count with which a
// member of this cluster answers another member.
func (p *peer) meet(a answer) {
	statuses := []int{http.StatusOK, http.StatusNotFound, http.StatusUnauthorized, statusRetry}
	if p.link != nil && a.head.Get(headerCluster) == p.t.me.cluster.String() &&
		slices.Contains(statuses, a.status) && !abilitiesOf(a.head).tooOld() {
		p.link.Meet(a.head)
		p.t.saveKeys()
	}
}

// refreshKeys takes the headers of the response to a probe, or nil.
func (p *peer) refreshKeys(h http.Header) {
	if p.link != nil {
		p.link.Refresh(h)
		p.t.saveKeys()
	}
}

// saveKeys works in the background, so that a slow disk holds up no stream.
func (t *Transport) saveKeys() {
	if !t.cfg.Keyring.NeedsSave() {
		return
	}
	t.spawn(func() {
		if err := t.cfg.Keyring.Save(); err != nil {
			t.problems.Warn("failed to save the keys of the members", "error", err.Error())
		}
	})
}

// peerAt returns the member that has a URL, or nil. After a move, the old URL of one member may be
// the new one of another, so the URL in use goes first.
func (t *Transport) peerAt(u *url.URL) (found *peer) {
	wanted := url.URL{Scheme: u.Scheme, Host: u.Host}
	for _, p := range *t.peers.Load() {
		switch used := p.addrs.pick(); {
		case p.temporary || used == nil:
		case *used == wanted:
			return p
		case p.addrs.has(wanted):
			found = p
		}
	}
	return found
}
