package access

import (
	"context"
	"maps"
	"sync"
	"unique"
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

// Owners remembers who has granted or renewed leases at this member. If it is full, it forgets
// those that nobody has renewed for longest.
//
// The table outlives the connections of its callers, so it must not point into one. A handle has
// its own copy of the strings, which all leases of a caller share.
type Owners struct {
	mu    sync.Mutex
	fresh map[int64]unique.Handle[Caller]
	aged  map[int64]unique.Handle[Caller]
}

// Note remembers who renews a lease.
func (o *Owners) Note(lease int64, c Caller) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if known, ok := o.fresh[lease]; ok && known.Value() == c {
		return
	}
	if o.fresh == nil || len(o.fresh) >= ownersEach {
		o.aged, o.fresh = o.fresh, map[int64]unique.Handle[Caller]{}
	}
	o.fresh[lease] = unique.Make(c)
}

// Of returns who has renewed a lease last, nil if this member does not know it.
func (o *Owners) Of(lease int64) *Caller {
	if o == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	known, ok := o.fresh[lease]
	if !ok {
		known, ok = o.aged[lease]
	}
	if !ok {
		return nil
	}
	return new(known.Value())
}

// ForgetEnded forgets the owners of the leases that the member no longer has.
func (o *Owners) ForgetEnded(member State) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	leases := member.View().Leases // under the lock, so that it has each grant that was noted
	for _, half := range []*map[int64]unique.Handle[Caller]{&o.fresh, &o.aged} {
		before := len(*half)
		maps.DeleteFunc(*half, func(id int64, _ unique.Handle[Caller]) bool {
			_, exists := leases.Get(id)
			return !exists
		})
		if len(*half) < before/2 {
			*half = maps.Collect(maps.All(*half)) // a map does not shrink by itself
		}
	}
}
