package replica

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A full disk concerns one member, so it raises no alarm. Below the reserve, the member refuses the
// writes of its own clients, and still stores those of the others. If a write to the disk does not
// fit, the member pauses until it does.

const (
	// diskReserve is for deletions, compactions, and the writes through other members.
	diskReserve = 128 << 20
	// RetryFullDisk is the time between two tries of a write that does not fit on the disk.
	RetryFullDisk = 200 * time.Millisecond
)

// Disk has the bytes of a file system. Total is 0 if it is not known.
type Disk struct {
	Free  uint64
	Total uint64
}

func (d Disk) reserve() uint64 {
	if d.Total == 0 {
		return diskReserve
	}
	return min(diskReserve, d.Total/8)
}

// Spare returns the free bytes beyond the reserve. It is negative if the disk counts as full.
func (d Disk) Spare() int64 { return int64(min(d.Free, math.MaxInt64)) - int64(d.reserve()) }

// diskSpace is the part of Shared that knows how full the disks are.
type diskSpace struct {
	diskFull atomic.Bool
	spare    atomic.Int64 // at the last measurement, less what the writes since may take
}

// MeasuredDisk takes the disk of this member with the least Spare. It reports whether DiskFull has
// changed.
func (s *space) MeasuredDisk(d Disk) (changed bool) {
	s.spare.Store(d.Spare())
	full := d.Spare() < 0 && !sabotage.On(s.sabotage.IgnoreFullDisk)
	return s.diskFull.Swap(full) != full
}

// DiskFull reports whether a disk is below its reserve.
func (s *diskSpace) DiskFull() bool { return s.diskFull.Load() }

// spendDisk counts a write of cost bytes, for the log and the database. It reports whether to
// measure now: a small disk can fill up between two regular measurements.
func (s *diskSpace) spendDisk(cost int64) (measure bool) {
	return cost > 0 && s.spare.Add(-2*cost) < 0
}

// WritingPaused tells that a write to the disk waits for space, or that none does any more.
type WritingPaused struct{ Paused bool }

// OutOfSpace tells that a write to the disk did not fit, and is tried again after RetryFullDisk.
// While such calls come, the member does not lead and takes no entries.
func (r *Replica) OutOfSpace(now time.Duration) {
	if r.pausedUntil = now + 3*RetryFullDisk; r.paused == nil {
		r.paused = &Failure{wire.ErrNoSpace}
		r.event(&WritingPaused{true})
		r.standAside()
	}
}

func (r *Replica) resumeWriting(now time.Duration) {
	if r.paused != nil && now >= r.pausedUntil {
		r.paused = nil
		r.event(&WritingPaused{false})
	}
}
