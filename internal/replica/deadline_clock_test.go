package replica

import "time"

// TickLeaseClock lets time count against leases, without the other work of a tick.
func (r *Replica) TickLeaseClock(now time.Duration) { r.tickLeaseClock(now) }
