package lifecycle

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// sightWithin is how long a process may take to say who it is.
const sightWithin = 2 * time.Second

// askAll asks all peers at the same time, and returns the replies in their order. ask must return
// when its context ends.
func askAll[Peer, Reply any](
	ctx context.Context, within time.Duration, peers []Peer, ask func(context.Context, Peer) Reply,
) []Reply {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	replies := make([]Reply, len(peers))
	var asking sync.WaitGroup
	for i, p := range peers {
		asking.Go(func() { replies[i] = ask(ctx, p) })
	}
	asking.Wait()
	return replies
}

// sight asks who runs at some URLs. from is that of peer.Client.Presence.
func sight(
	ctx context.Context, others *peer.Client, urls []string, from ...string,
) []bootstrap.Sighting {
	return askAll(ctx, sightWithin, urls, func(ctx context.Context, url string) bootstrap.Sighting {
		p, err := others.Presence(ctx, url, from...)
		return bootstrap.Sighting{URL: url, Presence: p, Err: err}
	})
}

// AskListed returns the replies of the other listed members whose cluster has served clients. An
// empty result proves nothing: a silent member may have data.
func AskListed(ctx context.Context, others *peer.Client, c *bootstrap.Cluster) []peer.Standing {
	var urls []string
	for _, m := range c.Members {
		if m.ID != c.Me.ID {
			urls = append(urls, m.PeerURLs...)
		}
	}
	ask := func(ctx context.Context, url string) peer.Standing {
		s, _ := others.Standing(ctx, url) // after an error, it has no members
		return s
	}
	return slices.DeleteFunc(askAll(ctx, bootstrap.AskWithin, urls, ask),
		func(s peer.Standing) bool { return len(cluster.Published(s.Members)) == 0 })
}
