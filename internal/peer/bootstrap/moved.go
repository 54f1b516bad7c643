package bootstrap

import (
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Moves returns the peer URLs that InitialCluster has for other members, where they differ from
// the stored ones. That lets members that have all moved find each other. The list counts only if
// it has new URLs for this member, too: otherwise it is just outdated.
func (o *Options) Moves(me cluster.ID, members []cluster.Member) map[cluster.ID][]string {
	listed, err := parseMembers(o.InitialCluster)
	own := serverurl.Strings(o.PeerURLs)
	if err != nil || !sameTexts(listed[o.Name], own) {
		return nil
	}
	moves := map[cluster.ID][]string{}
	for _, m := range members {
		switch urls := listed[m.Name]; {
		case m.ID == me && sameTexts(m.PeerURLs, own):
			return nil
		case m.ID != me && len(urls) > 0 && !sameTexts(urls, m.PeerURLs):
			moves[m.ID] = urls
		}
	}
	return moves
}
