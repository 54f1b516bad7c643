package bootstrap

import (
	"context"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// ServedAt returns the peer URL of another member whose cluster has served clients. The result ""
// proves nothing: a silent member may have data.
func (c *Cluster) ServedAt(ctx context.Context, ask Peers) string {
	var urls []string
	for _, m := range c.Members {
		if m.ID != c.Me.ID {
			urls = append(urls, m.PeerURLs...)
		}
	}
	answers, _ := askAll(ctx, ask, urls, AskWithin)
	for _, a := range answers {
		if len(cluster.Published(a.members)) > 0 {
			return a.url
		}
	}
	return ""
}
