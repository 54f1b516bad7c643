package bootstrap

import (
	"context"
	"errors"
	"slices"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// defaultToken is that of a member without --initial-cluster-token.
const defaultToken = "etcd-cluster"

// withoutPredecessor drops the answers of a cluster that the operator rebuilds on the same
// addresses under a new token. As in etcd, the new member then waits for its own majority.
//
// A member that has only lost its disk must not get that far. So the token has to be a chosen one,
// and no answer may show a trace of it.
func (o *Options) withoutPredecessor(ctx context.Context, c *Cluster, all []answer) []answer {
	var old []cluster.ID
	for _, a := range all {
		if a.cluster == c.ID {
			continue
		}
		if o.Token == defaultToken || o.sharesToken(ctx, a) {
			return all
		}
		if slices.ContainsFunc(a.members, func(m cluster.Member) bool {
			return len(m.ClientURLs) > 0 && sameTexts(m.PeerURLs, c.Me.PeerURLs)
		}) {
			o.Logger.Warn("a cluster with another --initial-cluster-token has had this address: "+
				"waiting for the majority of the new cluster", "other-member", a.url)
			old = append(old, a.cluster)
		}
	}
	return slices.DeleteFunc(all, func(a answer) bool { return slices.Contains(old, a.cluster) })
}

// sharesToken reports whether a member's cluster was founded with this token, or the member has it.
func (o *Options) sharesToken(ctx context.Context, a answer) bool {
	if slices.ContainsFunc(a.members, func(m cluster.Member) bool {
		return m.ID == cluster.MemberID(m.PeerURLs, o.Token, 0)
	}) {
		return true
	}
	p, err := o.Peers.Presence(ctx, a.url)
	if err != nil { // a member that could tell its token, and fails to, may have this one
		return !errors.Is(err, cluster.ErrNoPresence)
	}
	return p.Token == Checksum(o.Token) || p.ClusterToken == Checksum(o.Token)
}
