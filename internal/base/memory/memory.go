// Package memory divides the memory limit of a member into the budgets of its parts, and counts
// what calls take of them.
package memory

import "math"

// Limit is the memory of a member in bytes. With 0, each budget has its largest size.
type Limit int64

func (l Limit) part(divisor, most int64) int64 {
	if l == 0 {
		return most
	}
	return min(int64(l)/divisor, most)
}

// Count returns how many things may run at once if each needs so many bytes of the limit. It is at
// least 1: the limit of a container can be very small.
func (l Limit) Count(each, most int64) int64 { return max(1, l.part(each, most)) }

// unbounded is the largest size of a budget that grows with any limit.
const unbounded = math.MaxInt64 / 16

// LargestResponse is what the encoding of one response may take.
func (l Limit) LargestResponse() int64 { return 3 * l.part(8, unbounded) }

// SmallResponse is the size up to which a response takes no part of Pools.Responses.
func (l Limit) SmallResponse() int64 { return l.part(1024, 1<<20) }

// Listings is the number of lists, such as those of leases or users, that are built at once.
func (l Limit) Listings() int64 { return l.Count(64<<20, 64) }

// Page is what one stream reads from the database without a part of Pools.Responses.
func (l Limit) Page() int64 { return l.part(512, 4<<20) }

// WatchQueue is for the events that wait in one watch stream.
func (l Limit) WatchQueue() int64 { return l.part(256, 16<<20) }

// KeptValues is for the values that one transaction writes again with ignore_value.
func (l Limit) KeptValues() int64 { return l.part(16, 256<<20) }

// AppliedEntries is for the entries of the log that stay in memory for slow members.
func (l Limit) AppliedEntries() int64 { return l.part(32, 64<<20) }

// SpareEntries is the part of AppliedEntries that stays in memory if no member waits for it.
func (l Limit) SpareEntries() int64 { return l.part(128, 2<<20) }

// UnappliedEntries is for the entries that a member has received and not applied.
func (l Limit) UnappliedEntries() int64 { return l.part(8, 128<<20) }

// EngineBuffer is the largest size of the engine's cache, and a quarter of that of its buffers for
// writes.
func (l Limit) EngineBuffer() int64 { return l.part(32, 16<<20) }

// Index is the size of the index at which a member refuses writes, or 0 if the limit is 0. The rest
// is for the program, the buffers above, the newest values, and the garbage between two
// collections.
func (l Limit) Index() int64 { return max(int64(l)/8*5-96<<20, int64(l)/4) }
