package host

import (
	"time"

	"github.com/cairn-kv/cairn/internal/base/pace"
)

// maxUpkeep limits the usual upkeep between two batches. After this time, no step begins.
const maxUpkeep = 20 * time.Millisecond

// upkeep is the work that the applier does in steps between its batches.
type upkeep struct {
	compact compactor
	index   indexKeeper
	pacer   pace.Pacer
	pause   <-chan time.Time // nil unless the steps pause
}

func newUpkeep(h *Host) *upkeep {
	return &upkeep{index: indexKeeper{host: h}, pacer: pace.New(h.requests),
		compact: compactor{machine: h.machine, holds: h.holdsCompaction, paced: h.paced,
			metrics: h.cfg.Metrics, logger: h.cfg.Logger, compactions: &h.compactions,
			weigh: h.flushes.weigh, read: make(chan error, 1)}}
}

// due reports whether a step waits to be taken.
func (u *upkeep) due() bool { return u.pause == nil && (u.compact.due() || u.index.due()) }

// wanted reports whether run has something to do: a step, or the beginning of a compaction.
func (u *upkeep) wanted() bool { return u.due() || (u.pause == nil && u.compact.begins()) }

// share returns how long the steps may run. applying is the time that the last batches took. If
// compactions fall behind, writers have to slow down, or the database would grow to its quota.
func (u *upkeep) share(applying time.Duration) time.Duration {
	if u.compact.due() && u.compact.machine().CompactionsBehind() {
		return applying
	}
	return min(applying/4, maxUpkeep)
}

// run takes one step of each kind. After long batches it takes more: with one step, a compaction
// would be slower than the writes.
func (u *upkeep) run(applying time.Duration) error {
	if applying >= pace.MaxPause {
		u.pause = nil // the pause has ended during the batches
	}
	if u.pause != nil {
		return nil
	}
	if u.compact.machine().Engine().HasBacklog() {
		// A step could wait for the engine, and all writes would wait for the step.
		u.pause = time.After(pace.MaxPause)
		return nil
	}
	began, busy := time.Now(), u.due()
	until := began.Add(u.share(applying))
	for more := true; more; more = u.due() && time.Now().Before(until) {
		if err := u.compact.run(); err != nil {
			return err
		}
		if err := u.index.run(); err != nil {
			return err
		}
	}
	if u.compact.waits() && !u.due() {
		u.pause = time.After(pace.MaxPause)
	} else if busy {
		if pause := u.pacer.Pause(began); pause > 0 {
			u.pause = time.After(pause)
		}
	}
	return nil
}
