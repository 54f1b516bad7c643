package archive

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Reach returns the oldest revision whose keys the member can still tell, and its time if that is
// known. It takes no lock: the report of a member must not wait for a disk that hangs.
func (l *Local) Reach(v *machine.View) (revision int64, at time.Time) {
	revision = max(v.KV.CompactRev(), 1)
	if saved := l.oldestSaved.Load(); saved > 0 && v.Level() >= wire.Level3 {
		revision = min(revision, saved)
	}
	ms := l.times.of(revision)
	if ms == 0 && revision == l.oldestSaved.Load() {
		ms = l.oldestTime.Load()
	}
	if ms > 0 {
		at = time.UnixMilli(ms).UTC()
	}
	return revision, at
}

// publishReach tells Reach where the files begin. The caller holds the mutex.
func (l *Local) publishReach() {
	first := l.next
	if len(l.files) > 0 {
		first = l.files[0].From
	}
	if l.Keep > 0 && l.proven {
		oldest := max(completeAfter(first), 1)
		var outline []period
		if f := l.fileWithPeriod(oldest); f != nil {
			outline = f.Times
		}
		l.oldestTime.Store(timeIn(outline, oldest))
		l.oldestSaved.Store(oldest)
	} else {
		l.oldestSaved.Store(0)
	}
}
