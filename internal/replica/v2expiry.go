package replica

import (
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/wire"
)

// v2ExpiryKeys is about how many v2 keys one entry removes. Other writes wait meanwhile.
const v2ExpiryKeys = 1000

// expireV2 removes the v2 keys that have expired, if this member leads. If they are many, it takes
// several entries, one after the other. wall is the time of day at began.
func (r *Replica) expireV2(began time.Duration, wall int64) {
	if !r.acts() || r.failure() != nil || !r.view.Tree.Due(wall) || r.roster().BesideEtcd() ||
		sabotage.On(r.cfg.Sabotage.NoTreeSync) {
		return
	}
	q := wire.V2Request{Method: wire.V2Sync, Time: r.view.Tree.DueUntil(wall, v2ExpiryKeys)}
	var next *Ticket
	if q.Time < wall {
		// More keys may be due. Continue when this entry is applied, until Tick begins again.
		next = ownTicket(began, scanEvery, func(a Answer) {
			if a.outcome() == nil {
				r.expireV2(began, wall)
			}
		})
	}
	r.proposeBody(next, r.leadTerm, wire.KindV2, q.Append(nil))
}
