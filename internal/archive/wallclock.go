package archive

import "time"

// WallClock is the clock of a member, which may be wrong and may jump. nil is that of the machine.
// Durations within one process come from the monotonic clock of package time instead.
type WallClock func() time.Time

func (c WallClock) exact() time.Time {
	if c == nil {
		return time.Now()
	}
	return c()
}

// now rounds up, so that a moment has no write from after its time.
func (c WallClock) now() time.Time {
	return c.exact().UTC().Add(time.Millisecond - 1).Truncate(time.Millisecond)
}

// startOf runs a call, and returns the time of its start. The clock may jump meanwhile, and either
// of its readings may be the wrong one. So the earlier result counts.
func (c WallClock) startOf(call func() error) (time.Time, error) {
	monotonic, before := time.Now(), c.exact()
	err := call()
	after := c.exact().Add(-time.Since(monotonic))
	return time.UnixMilli(min(before.UnixMilli(), after.UnixMilli())), err
}

func now() time.Time { return WallClock(nil).now() }

// birth is the time of a base, or of a file of the local history, on two clocks. A deletion needs
// both (docs/decisions/storage.md#a-deletion-needs-evidence).
type birth struct {
	wall      time.Time // as it is stored
	monotonic time.Time // of this process; no earlier than the truth
}

// before returns the birth of an item that this process did not write, from that of the next one.
// The newest item counts as new. A clock may have jumped between two items, so the distance between
// them counts only up to maxGap.
func (next birth) before(wall time.Time, maxGap time.Duration) birth {
	if next.monotonic.IsZero() {
		return birth{wall, time.Now()}
	}
	return birth{wall, next.monotonic.Add(-min(max(next.wall.Sub(wall), 0), maxGap))}
}

// expired ignores a stored time in the future, because that item would stay for ever.
func (b birth) expired(c WallClock, keep time.Duration) bool {
	age := c.now().Sub(b.wall)
	return time.Since(b.monotonic) > keep && (age > keep || age < 0)
}
