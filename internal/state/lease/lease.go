// Package lease is the table of leases and of the keys attached to them.
//
// It has no clock. It stores the TTL of each lease, and the remaining time from the last
// checkpoint. The leader decides when a lease ends, and then proposes to revoke it.
package lease

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// MaxTTL is the largest TTL a lease may have, in seconds.
const MaxTTL = 9_000_000_000

// Lease is one lease. It is never changed in place.
type Lease struct {
	ID  int64
	TTL int64 // the granted TTL in seconds
	// remaining time at the last checkpoint; 0 if the lease was renewed since
	RemainingSeconds int64
}

// Table is the table for its writer. Only one goroutine may use it; all others use views.
type Table struct {
	leases  digest.Tree[Lease]
	keys    attachments
	changed bool
	view    View
}

// View is the table at one moment; it never changes.
type View struct {
	leases ordered.Set[Lease]
	keys   attachments
	exists func(key string) bool // see Existing; nil if all attached keys exist
}

func newTable() *Table {
	return &Table{
		leases:  digest.NewTree(func(a, b Lease) bool { return a.ID < b.ID }, Lease.digest),
		keys:    newAttachments(),
		changed: true,
	}
}

// Open reads the leases from the engine. The keys are attached later: mvcc.Open calls Attach for
// each of them.
func Open(eng engine.Engine) (*Table, error) {
	t := newTable()
	var bad error
	err := eng.Scan(engine.Lease, nil, nil, func(k, v []byte) bool {
		var l Lease
		if l, bad = parse(v); bad == nil &&
			(len(k) != 8 || int64(binary.BigEndian.Uint64(k)) != l.ID) {
			bad = errors.New("lease: record under another lease's key")
		}
		if bad != nil {
			bad = fmt.Errorf("lease record %x: %w", k, bad)
			return false
		}
		t.leases.Set(l)
		return true
	})
	if err == nil {
		err = bad
	}
	return t, err
}

// Get returns a lease.
func (t *Table) Get(id int64) (Lease, bool) { return t.leases.Get(Lease{ID: id}) }

// Put adds or changes a lease.
func (t *Table) Put(b engine.Batch, l Lease) {
	t.changed = true
	t.leases.Set(l)
	k, v := l.Record()
	b.Set(engine.Lease, k, v)
}

// Delete removes a lease. The caller deletes its keys, and the keyspace detaches them.
func (t *Table) Delete(b engine.Batch, id int64) {
	t.changed = true
	t.leases.Delete(Lease{ID: id})
	b.Delete(engine.Lease, key(id))
}

// Attach attaches a key to a lease.
func (t *Table) Attach(id int64, key string) {
	if _, ok := t.Get(id); !ok {
		return
	}
	t.changed = true
	t.keys.add(attachment{id, key})
}

// Detach detaches a key from a lease.
func (t *Table) Detach(id int64, key string) {
	t.changed = true
	t.keys.remove(attachment{id, key})
}

// View returns the present table.
func (t *Table) View() View {
	if t.changed {
		t.view = View{leases: t.leases.Copy(), keys: t.keys.freeze()}
		t.changed = false
	}
	return t.view
}

// Peek returns a view that is valid until the next change, and so are the keys that it returns.
// Unlike View, it does not make later changes copy nodes.
func (t *Table) Peek() View { return View{leases: t.leases.Items, keys: t.keys} }

// Existing returns the view without the keys that do not exist. The keys of a large deletion stay
// attached for a while, and for a different time on each member.
func (v View) Existing(exists func(key string) bool) View {
	v.exists = exists
	return v
}

// Get returns a lease.
func (v View) Get(id int64) (Lease, bool) { return v.leases.Get(Lease{ID: id}) }

// Len returns the number of leases.
func (v View) Len() int { return v.leases.Len() }

// Each calls fn for every lease in the order of IDs, until fn returns false.
func (v View) Each(fn func(Lease) bool) { v.leases.Scan(fn) }

// Keys returns the keys attached to a lease, in ascending order.
func (v View) Keys(id int64) []string { return slices.Collect(v.AllKeys(id)) }

// AllKeys is Keys as a sequence.
func (v View) AllKeys(id int64) iter.Seq[string] { return v.keysFrom(id, "") }

// FirstKey returns the first key of a lease that is not below from.
func (v View) FirstKey(id int64, from string) (key string, ok bool) {
	for key := range v.keysFrom(id, from) {
		return key, true
	}
	return "", false
}

func (v View) keysFrom(id int64, from string) iter.Seq[string] {
	attached := v.keys.keys(id, from)
	if v.exists == nil {
		return attached
	}
	return func(yield func(string) bool) {
		for key := range attached {
			if v.exists(key) && !yield(key) {
				return
			}
		}
	}
}

// CountAttached counts the keys of a lease, up to a limit. It ignores Existing, so members can
// have different results.
func (v View) CountAttached(id int64, limit int) (n int) {
	for range v.keys.keys(id, "") {
		if n++; n == limit {
			break
		}
	}
	return n
}

func key(id int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(id)) }

// Record returns the pair of the lease in the database.
func (l Lease) Record() (k, v []byte) { return key(l.ID), l.append(nil) }

// append encodes the lease as etcd's leasepb.Lease.
func (l Lease) append(b []byte) []byte {
	b = wire.AppendUint(b, 1, uint64(l.ID))
	b = wire.AppendUint(b, 2, uint64(l.TTL))
	return wire.AppendUint(b, 3, uint64(l.RemainingSeconds))
}

var errMalformed = errors.New("malformed lease")

func parse(b []byte) (l Lease, err error) {
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 || typ != protowire.VarintType {
			return l, errMalformed
		}
		v, m := protowire.ConsumeVarint(b[n:])
		if m < 0 {
			return l, errMalformed
		}
		b = b[n+m:]
		switch num {
		case 1:
			l.ID = int64(v)
		case 2:
			l.TTL = int64(v)
		case 3:
			l.RemainingSeconds = int64(v)
		}
	}
	return l, nil
}
