package archive

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// A quiet member writes a file each fileEvery, but at most usualFiles in the time to keep.
	fileEvery  = 10 * time.Second
	usualFiles = 4096
	maxFiles   = 8 * usualFiles
	// longestHold is how long a compaction waits for the local history.
	longestHold = time.Minute
	// leastKeep is for a member without --history-keep. No release up to 0.11.0 took more, and
	// their files do not say for how long they were meant.
	leastKeep = 7 * day
	// gapsInKeep bounds the age that one jump of the clock in an earlier run adds to older files.
	gapsInKeep = 8
)

// LocalMember is what a local history needs of its member.
type LocalMember interface {
	MemberID() cluster.ID
	View() *machine.View
	// CatchUp waits until the view has every acknowledged write.
	CatchUp(context.Context) error
}

// LocalConfig configures a local history.
type LocalConfig struct {
	Dir      string
	Keep     time.Duration // 0 for no new files
	MaxBytes int64
	// Revision is that of the database before the member applies any entry.
	Revision int64
	// Spare returns the free bytes of the disk that the member does not need. It may be negative.
	Spare  func() int64
	Logger *slog.Logger
	Clock  WallClock
}

// Local is the past that a member knows by itself: the times of revisions, the changes in its
// database, and files with the changes that compaction has removed
// (docs/decisions/undo.md#the-local-history).
type Local struct {
	LocalConfig
	member  LocalMember
	times   times
	wake    signal
	cancel  func()
	running sync.WaitGroup

	unsaved   atomic.Int64 // the first revision that compaction must leave
	failing   atomic.Bool  // no compaction waits then
	held      int64        // the compaction that waits; belongs to the caller of Holds
	heldSince time.Time
	bytes     atomic.Int64 // of the files

	oldestSaved atomic.Int64 // the files have all changes after it; 0 if they cannot be used
	oldestTime  atomic.Int64 // of that revision
	lastPeriods atomic.Pointer[filePeriods]

	// reading keeps a join from replacing a file that a query has chosen. A join never waits for
	// it, so a query may take it twice, and before mu.
	reading sync.RWMutex

	mu     sync.Mutex   // held while a file is written
	files  []*localFile // without a gap, and up to next
	next   wire.Rev
	loaded bool
	proven bool // the files are the past of the member's data
	heals  int  // that are replacing the data
	cause  string

	keptFor time.Duration // the longest Keep of the earlier runs that have written the files
}

// NewLocal returns a local history that holds compactions back until Start.
func NewLocal(c LocalConfig) *Local {
	l := &Local{LocalConfig: c, wake: make(signal, 1), cause: "its local history began there"}
	l.next = wire.Rev{Main: c.Revision + 1}
	l.times.clock = c.Clock
	l.times.limit = int(day / noteEvery * 5 / 4) // each file adds a period, too
	return l
}

// Start begins the work. Without keepTimes and Keep there is none.
func (l *Local) Start(m LocalMember, keepTimes bool) {
	ctx, cancel := context.WithCancel(context.Background())
	l.member, l.cancel = m, cancel
	if keepTimes || l.Keep > 0 {
		l.running.Go(func() {
			for clock.Sleep(ctx, noteEvery) == nil {
				l.Note(ctx)
			}
		})
	}
	if l.Keep > 0 {
		l.running.Go(func() { l.run(ctx) })
	} else if _, err := os.Stat(l.Dir); err == nil {
		l.Logger.Warn("--history-keep is not set, so the local history ends here. To use it, set "+
			"the flag before the next compaction. Its files expire as before", "dir", l.Dir)
		l.running.Go(func() {
			for l.expire() && clock.Sleep(ctx, time.Minute) == nil {
			}
		})
	}
}

// expire is the step of a member without Keep. Such a start may be a mistake, perhaps during the
// incident that needs the files. It reports whether some are left.
func (l *Local) expire() bool {
	l.mu.Lock()
	defer l.unlock()
	err := l.load()
	if err == nil {
		err = l.shorten((l.Spare() + l.Bytes()) / 2)
	}
	if err == nil && len(l.files) == 0 {
		err = l.removeAll()
	}
	l.warn(err)
	return len(l.files) > 0
}

// Stop saves the last changes. The member must still run.
func (l *Local) Stop() {
	l.cancel()
	l.running.Wait()
}

// Note records the present revision. Later ones have times only if the member has a quorum now.
func (l *Local) Note(ctx context.Context) {
	began, err := l.Clock.startOf(func() error { return l.member.CatchUp(ctx) })
	if err != nil {
		began = time.Time{}
	}
	l.times.note(func() int64 { return l.member.View().KV.Rev() }, began)
	// The times end where both the files and the database end, as they do after a restart.
	if saved := l.oldestSaved.Load(); saved > 0 {
		l.times.forgetBefore(min(saved, l.member.View().KV.CompactRev()))
	}
}

// TimeOf returns the Unix milliseconds of a revision that the member has, or 0 if they are not
// known. They are up to a second late, or a few seconds during an election.
func (l *Local) TimeOf(revision int64) int64 {
	if ms := l.times.of(revision); ms > 0 {
		return ms
	}
	return l.savedTimeOf(revision)
}

// Current reports whether the member had all writes a moment ago.
func (l *Local) Current() bool { return l.times.of(math.MaxInt64) > 0 }

// Bytes returns the size of the files.
func (l *Local) Bytes() int64 { return l.bytes.Load() }

// Holds reports whether a compaction should wait before it removes records. One goroutine calls it.
func (l *Local) Holds(revision int64) bool {
	if l.Keep == 0 || l.failing.Load() || revision < l.unsaved.Load() {
		return false
	}
	if l.held != revision {
		l.held, l.heldSince = revision, time.Now()
		l.wake.raise()
	}
	return time.Since(l.heldSince) < longestHold
}

// Forget deletes all that came from data which a heal is about to replace. Call resume after it.
func (l *Local) Forget() (resume func()) {
	step := func(heals int) {
		l.mu.Lock()
		defer l.unlock()
		l.heals += heals
		l.times.forget()
		l.warn(l.restart(l.member.View().KV.Rev(), "a heal has replaced its data"))
	}
	step(1)
	return func() { step(-1) }
}

// unlock ends a change of the files.
func (l *Local) unlock() {
	l.unsaved.Store(l.next.Main)
	l.publishReach()
	l.mu.Unlock()
}

func (l *Local) warn(err error) {
	if err != nil {
		l.Logger.Warn("failed to keep the local history", "dir", l.Dir, "error", err.Error())
	}
}

func (l *Local) run(ctx context.Context) {
	tick := time.NewTicker(noteEvery)
	defer tick.Stop()
	saved, told := time.Now(), false
	for {
		v, stops := l.member.View(), ctx.Err() != nil
		if !told && v.Level() < wire.Level3 && l.Current() {
			told = true
			l.Logger.Warn(`--history-keep has no effect until "cairn upgrade finish"`)
		}
		to := v.KV.CompactRev()
		due := time.Since(saved) >= max(fileEvery, l.Keep/usualFiles)
		if stops || due || v.Endings.Crowded(l.unsaved.Load()) {
			to, saved = v.KV.Rev(), time.Now()
		}
		more, err := l.step(to)
		for more && err == nil && (ctx.Err() == nil || time.Since(saved) < lastShipment) {
			more, err = l.step(to)
		}
		if !l.failing.Swap(err != nil) {
			l.warn(err)
		}
		if stops {
			return
		}
		select {
		case <-tick.C:
		case <-l.wake:
		case <-ctx.Done():
		}
	}
}

// step deletes what is too old or too much, and writes a file if a revision is not saved yet.
func (l *Local) step(to int64) (more bool, err error) {
	l.mu.Lock()
	defer l.unlock()
	current := l.Current()
	v := l.member.View()
	if err := l.verify(v, current); err != nil {
		return false, err
	}
	budget := min(l.MaxBytes, (l.Spare()+l.Bytes())/2)
	if err := l.shorten(budget); err != nil || !l.proven || l.next.Main > min(to, v.KV.Rev()) {
		return false, err
	}
	switch {
	case l.heals > 0 || v.Level() < wire.Level3:
		return false, l.restart(v.KV.Rev(), l.cause)
	case budget <= 0:
		return false, l.restart(v.KV.Rev(), causeSpace)
	}
	l.times.note(v.KV.Rev, time.Time{})
	if err = l.save(v); v.KV.WithUnremoved().CompactRev() >= l.next.Main {
		err = nil // the next step finds the gap
	}
	// After a crash in a join, release 0.11.0 would delete all older files.
	if err == nil && v.Level() >= wire.Level5 {
		l.warn(l.joinSome())
	}
	return true, err
}

const (
	causeSpace = "its local history had no more space"
	causeFiles = "its local history had reached the limit of 32,768 files"
)

// verify deletes the files that do not lead to the member's data. current says that the view has
// all entries of earlier runs.
func (l *Local) verify(v *machine.View, current bool) error {
	if l.Keep == 0 {
		return nil
	}
	if err := l.load(); err != nil {
		return err
	}
	if v.Corrupt(l.member.MemberID()) {
		l.times.forget()
		return l.restart(v.KV.Rev(), "its data were corrupt")
	}
	for forked := false; len(l.files) > 0; forked = true {
		last := l.files[len(l.files)-1]
		ahead := last.Position.Index > v.Applied
		foreign := last.Position.Conflicts(v.Position()) ||
			forked && !last.Position.Agrees(v.Position())
		if !foreign && !ahead {
			break
		}
		if !foreign && !current {
			return nil // after a crash, the member applies these entries again
		}
		if l.proven {
			l.times.forget()
		}
		if err := l.remove(len(l.files)-1, "it does not lead to the data"); err != nil {
			return err
		}
		if l.next = last.From; len(l.files) == 0 {
			l.next, l.cause = wire.Rev{Main: v.KV.Rev() + 1}, "its older files had another history"
		}
	}
	if !l.proven {
		for _, f := range slices.Backward(l.files) {
			if len(f.Times) > 0 { // the next file begins with the last period
				l.times.prepend(f.Times[len(f.Times)-1:])
				break
			}
		}
		l.proven = true
	}
	if removed := v.KV.WithUnremoved().CompactRev(); removed >= l.next.Main {
		return l.restart(removed, "it has missed changes before a compaction")
	}
	return nil
}

// restart deletes all files, and continues after a revision.
func (l *Local) restart(after int64, cause string) error {
	if len(l.files) > 0 {
		l.Logger.Warn("the local history of this member begins anew", "cause", cause)
	}
	l.files, l.next, l.cause = nil, wire.Rev{Main: after + 1}, cause
	l.bytes.Store(0)
	return l.removeAll()
}

func (l *Local) keep() time.Duration { return cmp.Or(l.Keep, max(l.keptFor, leastKeep)) }

func (l *Local) shorten(budget int64) (err error) {
	for len(l.files) > 0 && err == nil {
		switch {
		case l.files[0].birth.expired(l.Clock, l.keep()):
			l.cause = "its --history-keep is " + l.Keep.String()
		case l.Bytes() > budget:
			l.cutShort(causeSpace, "for lack of space", "limit-bytes", max(budget, 0))
		case len(l.files) > maxFiles:
			l.cutShort(causeFiles, "because it has at most 32,768 files")
		default:
			return nil
		}
		err = l.remove(0, l.cause)
	}
	return err
}

// cutShort warns once that files go before their time.
func (l *Local) cutShort(cause, why string, fields ...any) {
	if l.cause != cause {
		l.cause = cause
		l.Logger.Warn("the local history is shorter than --history-keep, "+why, fields...)
	}
}

func (l *Local) remove(i int, cause string) error {
	l.Logger.Info("deleting a file of the local history", "first-revision", l.files[i].From.Main,
		"last-revision", completeAfter(l.files[i].Next), "cause", cause)
	if err := os.RemoveAll(l.path(l.files[i].From)); err != nil {
		return err
	}
	l.bytes.Add(-l.files[i].size)
	l.files = slices.Delete(l.files, i, i+1)
	return nil
}
