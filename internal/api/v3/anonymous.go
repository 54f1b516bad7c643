package v3

import (
	"context"
	"sync"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/address"
)

const (
	// maxAnonymousStreams bounds the streams of callers without a user while authentication is on.
	// Such callers may do nothing, and each stream takes memory.
	maxAnonymousStreams = 1000
	// maxAnonymousEach is the same for one client.
	maxAnonymousEach = 100
	// maxRefusedWatches is how many watches of one anonymous stream are refused before the stream
	// ends. The client may not read the refusals, so they take memory.
	maxRefusedWatches = 16
)

// enterAnonymous counts a stream of a caller without a user, like streamCounts.enter.
func (g *interceptor) enterAnonymous(ctx context.Context) (leave func(), ok bool) {
	from, _ := access.Source(ctx)
	return g.anonymous.enter(address.Host(from))
}

// streamCounts counts open streams by client.
type streamCounts struct {
	mu      sync.Mutex
	all     int
	clients map[string]int
}

// enter counts a stream. ok is false if there are too many; then leave must not be called.
func (a *streamCounts) enter(client string) (leave func(), ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all >= maxAnonymousStreams || a.clients[client] >= maxAnonymousEach {
		return nil, false
	}
	if a.clients == nil {
		a.clients = map[string]int{}
	}
	a.all++
	a.clients[client]++
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.all--
		if a.clients[client]--; a.clients[client] == 0 {
			delete(a.clients, client)
		}
	}, true
}

// isAnonymous reports whether authentication is on and the caller is no user.
func (c *service) isAnonymous(ctx context.Context) bool {
	if !c.View().Auth.Enabled {
		return false
	}
	id, err := c.access.Identify(ctx)
	return err != nil || id.User == ""
}
