package host

import (
	"runtime"
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
)

const (
	// warmStep and saveStep are numbers of records for which a step needs half a millisecond.
	warmStep = 250
	saveStep = 2000
	// After the index is saved, the next save waits savePause times as long as the steps took, and
	// at least minSavePause. So saving needs 3 % of a processor at most.
	savePause    = 30
	minSavePause = time.Second
)

// indexKeeper does the work on the index that no request waits for, in small steps between the
// batches of the applier: it reads values into memory after a start, and it saves the index for
// the next start.
type indexKeeper struct {
	host   *Host
	pause  <-chan time.Time // nil unless the next save has to wait
	saving time.Duration    // time of the steps of the present save
}

// due reports whether a step waits to be taken.
func (k *indexKeeper) due() bool {
	m := k.host.machine()
	return m.Warming() || k.pause == nil && m.SaveDue() && !k.host.shared.DiskFull()
}

// run takes one step, if one is due.
func (k *indexKeeper) run() error {
	if !k.due() {
		return nil
	}
	defer runtime.Gosched()
	m := k.host.machine()
	if m.Warming() {
		return m.WarmStep(warmStep)
	}
	began := time.Now()
	done, err := m.SaveStep(saveStep)
	if k.saving += time.Since(began); done && err == nil {
		k.host.cfg.Logger.Debug("saved the index", "took", k.saving.String())
		k.pause, k.saving = time.After(max(minSavePause, savePause*k.saving)), 0
		k.host.loopBox.put(onLoop{(*replica.Replica).IndexSaved})
	}
	return err
}
