package host

import (
	"runtime"
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
)

const (
	// indexStep is the number of records in one step. Writes wait while a step runs.
	indexStep = 250
	// After the index is saved, the next save waits savePause times as long as the steps took, and
	// at least minSavePause. So saving needs 3 % of a processor. The pause ends early if nobody has
	// written for minSavePause, or if so much was written that a start would be slow.
	savePause    = 30
	minSavePause = time.Second
)

// indexKeeper does the work on the index that no request waits for, in small steps between the
// batches of the applier: it frees the values of large deletions, evicts values and takes them
// back, and saves the index for the next start.
type indexKeeper struct {
	host   *Host
	pause  <-chan time.Time // nil unless the next save has to wait
	saving time.Duration    // time of the steps since the last save
	left   time.Duration    // of the pause
	rev    int64            // when pause was set
}

// due reports whether a step waits to be taken.
func (k *indexKeeper) due() bool { return k.host.machine().IndexDue(k.maySave()) }

// maySave lets a compaction go first. The flush after a save would write records that are about to
// be removed, and their deletions would then draw all tables into one merge.
func (k *indexKeeper) maySave() bool {
	m := k.host.machine()
	_, _, compacting := m.Compaction()
	return k.pause == nil && !k.host.shared.DiskFull() && (!compacting || m.SaveOverdue())
}

// run takes one step, if one is due.
func (k *indexKeeper) run() error {
	if !k.due() {
		return nil
	}
	defer runtime.Gosched()
	began, saves := time.Now(), k.maySave() && k.host.machine().Saving()
	done, err := k.host.machine().IndexStep(indexStep, saves)
	if saves {
		k.saving += time.Since(began)
	}
	if done && err == nil {
		k.host.cfg.Logger.Debug("saved the index", "took", k.saving.String())
		k.left, k.saving = savePause*k.saving, 0
		k.wait()
		k.host.loopBox.put(onLoop{(*replica.Replica).IndexSaved})
	}
	return err
}

func (k *indexKeeper) wait() {
	k.pause, k.rev = time.After(minSavePause), k.host.View().KV.Rev()
	k.left -= minSavePause
}

// pauseOver is called when pause has fired.
func (k *indexKeeper) pauseOver() {
	k.pause = nil
	if k.left > 0 && k.rev != k.host.View().KV.Rev() && !k.host.machine().SaveOverdue() {
		k.wait()
	}
}
