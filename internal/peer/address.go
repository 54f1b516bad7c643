package peer

import (
	"net/url"
	"slices"
	"sync"
)

// addresses holds the URLs of a peer. One of them is used until it fails, then the next.
type addresses struct {
	mu      sync.Mutex
	urls    []*url.URL
	at      int
	refused []bool // for each URL: a connection was refused since the last contact with the peer
}

// set replaces the URLs. It returns false if they are the same as before.
func (a *addresses) set(urls []*url.URL) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.EqualFunc(a.urls, urls, func(x, y *url.URL) bool { return *x == *y }) {
		return false
	}
	a.urls = urls
	a.at = 0
	a.refused = make([]bool, len(urls))
	return true
}

// pick returns the URL to use, or nil if there is none.
func (a *addresses) pick() *url.URL {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.urls) == 0 {
		return nil
	}
	return a.urls[a.at]
}

// failed moves on from a URL that has failed. refused means that nothing listens there. It returns
// true if this is known of all URLs.
func (a *addresses) failed(u *url.URL, refused bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	at := slices.Index(a.urls, u)
	if at < 0 {
		return false
	}
	if at == a.at {
		a.at = (a.at + 1) % len(a.urls)
	}
	a.refused[at] = refused
	return !slices.Contains(a.refused, false)
}

// alive forgets refused connections after a contact with the peer.
func (a *addresses) alive() {
	a.mu.Lock()
	clear(a.refused)
	a.mu.Unlock()
}

func (a *addresses) has(u url.URL) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.urls, func(listed *url.URL) bool { return *listed == u })
}

func (a *addresses) list() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := make([]string, len(a.urls))
	for i, u := range a.urls {
		out[i] = u.String()
	}
	return out
}
