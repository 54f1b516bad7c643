package replica

import (
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/wire"
)

// v2ExpiryKeys is about how many v2 keys one entry removes. Other writes wait meanwhile.
const v2ExpiryKeys = 1000

// v2Expiry removes the v2 keys that have expired. If they are many, it takes several entries, one
// after the other.
type v2Expiry struct {
	began time.Duration
	wall  int64 // the time of day at began
}

// expireV2 proposes the next entry of an expiry, if this member leads.
func (r *Replica) expireV2(x v2Expiry) {
	if !r.acts() || r.failure() != nil || !r.view.Tree.Due(x.wall) || r.roster().BesideEtcd() ||
		sabotage.On(r.cfg.Sabotage.NoTreeSync) {
		return
	}
	q := wire.V2Request{Method: wire.V2Sync, Time: r.view.Tree.DueUntil(x.wall, v2ExpiryKeys)}
	var next *Ticket
	if q.Time < x.wall {
		// More keys may be due. Continue when this entry is applied, until Tick begins again.
		next = &Ticket{Since: x.began, Deadline: x.began + scanEvery, own: x}
	}
	r.proposeBody(next, r.leadTerm, wire.KindV2, q.Append(nil))
}
