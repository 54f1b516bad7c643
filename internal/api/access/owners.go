package access

import (
	"context"
	"sync"
)

// Caller is who calls, for people.
type Caller struct {
	User    string `json:"user"`
	Address string `json:"address"`
}

// CallerOf returns the user and the address of a call.
func (g *GRPC) CallerOf(ctx context.Context) Caller {
	c := Caller{}
	c.Address, _ = Source(ctx)
	if id, err := g.Identify(ctx); err == nil {
		c.User = id.User
	}
	return c
}

// ownersEach bounds the leases in one half of Owners.
const ownersEach = 32_768

// Owners remembers who has granted or renewed leases at this member. It forgets those that nobody
// has renewed for longest.
type Owners struct {
	mu    sync.Mutex
	fresh map[int64]*Caller
	aged  map[int64]*Caller
}

// Note remembers who renews a lease. It keeps no copy of c.
func (o *Owners) Note(lease int64, c *Caller) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.fresh[lease] == c {
		return
	}
	if o.fresh == nil || len(o.fresh) >= ownersEach {
		o.aged, o.fresh = o.fresh, map[int64]*Caller{}
	}
	o.fresh[lease] = c
}

// Of returns who has renewed a lease last, nil if this member does not know it.
func (o *Owners) Of(lease int64) *Caller {
	if o == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := o.fresh[lease]; c != nil {
		return c
	}
	return o.aged[lease]
}
