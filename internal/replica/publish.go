package replica

import (
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/membershippb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// publishAgain is after how long a publication that had no effect is made again.
const publishAgain = 2 * time.Second

// publish tells the cluster this member's name and client URLs, until it knows them.
func (r *Replica) publish(now time.Duration) {
	me, member := r.view.Cluster.Member(r.cfg.ID)
	known := member && me.Name == r.cfg.Name && slices.Equal(me.ClientURLs, r.cfg.ClientURLs) ||
		r.damage.halted != nil // it would not see its publication, and has to open for a heal
	if !member || r.leader == 0 || r.open && known {
		return
	}
	if !known {
		// A published member whose log has no entry of a leader seems to have lost its data.
		if r.view.Term <= machine.FoundingTerm {
			return
		}
		if r.published == 0 || now-r.published >= publishAgain { // the last one may be on its way
			r.published = max(now, 1)
			r.proposeOwn(nil, 0, wire.KindMemberAttrSet, &membershippb.ClusterMemberAttrSetRequest{
				Member_ID: uint64(r.cfg.ID),
				MemberAttributes: &membershippb.Attributes{
					Name:       r.cfg.Name,
					ClientUrls: r.cfg.ClientURLs,
				},
			})
		}
		return
	}
	// A member that is alone sets the cluster's version itself. Clients expect one.
	if !r.members.alone || r.damage.halted != nil ||
		r.acts() && r.view.Cluster.Version() != "" {
		r.open = true
		r.event(&Published{})
	}
}
