package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// readerMemory is the budget for keys and values. Values beyond it stay on the disk.
const readerMemory = 64 << 20

// Progress is told how many bytes of a step are done: "download", "load" or "replay".
type Progress func(step string, done, total int64)

// Options says where a Reader works. All fields may be empty.
type Options struct {
	// Dir gets a temporary directory with the base and the database. The default is os.TempDir.
	Dir string
	// Engine gets the state, in place of a temporary database. It must be empty, and stays open.
	Engine   engine.Engine
	Progress Progress
	// Warn is told of errors that the reader works around.
	Warn func(error)
	// KeysOnly ends a replay at the first entry with the wanted revision, and not at the last one.
	KeysOnly bool
	// AtOrBefore accepts the earliest state that a time can mean, however uncertain that is.
	AtOrBefore bool

	onStepBack func(from, to Moment)
}

func (o Options) complete() Options {
	if o.Progress == nil {
		o.Progress = func(string, int64, int64) {}
	}
	if o.Warn == nil {
		o.Warn = func(error) {}
	}
	return o
}

// Reader has the state of a cluster at one moment of a timeline, and moves it forward.
type Reader struct {
	archive  *Archive
	timeline *Timeline
	options  Options
	dir      string
	engine   engine.Engine
	trial    trialEngine // the machine writes through it
	machine  *machine.Machine
	settings Settings
	time     time.Time
	object   *logObject // the last one that was read; some of its entries may be left
	next     uint64     // number of the one behind it
	logBytes int64      // of the base
	place    placement  // of the time that Open got
	lastRead Moment
}

// Open returns a reader with the state at a moment. If the timeline begins later, the reader has
// its first state; Find refuses such a moment.
func (a *Archive) Open(ctx context.Context, t *Timeline, at At, o Options) (*Reader, error) {
	var place placement
	target := at
	if !at.Time.IsZero() {
		p, found, err := a.placeIn(ctx, t, at.Time)
		switch {
		case err != nil:
			return nil, err
		case !found && o.AtOrBefore:
			return a.openBase(ctx, t, t.Bases[:1], o)
		case !found:
			return nil, a.lacks(at, []*Timeline{t})
		case !o.AtOrBefore && p.refusal() != nil:
			return nil, p.refusal()
		}
		place, target = p, At{Entry: p.from.Index}
	}
	n := 1
	for n < len(t.Bases) && target.compare(t.Bases[n].Moment) >= 0 {
		n++
	}
	r, err := a.openBase(ctx, t, t.Bases[:n], o)
	if err != nil || target.compare(t.From()) < 0 {
		return r, err
	}
	r.place = place
	if err := r.Advance(ctx, at, nil); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	if err := a.checkInherited(t, at, r.Moment()); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	if r.machine.Applied() == place.from.Index {
		r.time = place.from.Time
	}
	return r, nil
}

// Interval returns what the time of Open means. It is zero if Open got no time.
func (r *Reader) Interval() Interval { return r.place.Interval }

// openBase returns a reader at the last of the bases that is not damaged.
func (a *Archive) openBase(
	ctx context.Context, t *Timeline, bases []*Base, o Options,
) (*Reader, error) {
	o = o.complete()
	dir, err := os.MkdirTemp(o.Dir, "cairn-archive-")
	if err != nil {
		return nil, err
	}
	r := &Reader{archive: a, timeline: t, options: o, dir: dir, engine: o.Engine}
	path := filepath.Join(dir, "base")
	for i, b := range slices.Backward(bases) {
		if err = a.download(ctx, b, path, o.Progress); isFault(err) && i > 0 {
			o.Warn(fmt.Errorf("%w. The base before it takes its place", err))
			continue
		}
		if err == nil {
			err = cmp.Or(r.load(ctx, b, path), os.Remove(path))
		}
		break
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *Reader) load(ctx context.Context, b *Base, path string) error {
	if r.engine == nil {
		eng, err := pebble.Open(vfs.OS(), filepath.Join(r.dir, "db"), pebble.Options{})
		if err != nil {
			return err
		}
		r.engine = eng
	}
	file, err := snapshot.OpenFile(vfs.OS(), path)
	if err != nil {
		return r.archive.fault(b.Name, err)
	}
	var told int64
	if err = machine.CheckVersion(file.Engine()); err == nil {
		err = file.Load(ctx, r.engine, func(engine.Space, []byte, []byte) bool {
			if done := file.Done(); done != told {
				told = done
				r.options.Progress("load", min(done, file.Size()), file.Size())
			}
			return true
		})
	}
	if err = cmp.Or(err, file.Close()); err == nil {
		err = r.openMachine(b.Settings)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", r.archive.URLOf(b.Name), err)
	}
	r.time, r.next, r.logBytes = b.Moment.Time, b.Log, b.LogBytes
	if m := r.Moment(); m != b.Moment {
		return r.archive.fault(b.Name, damaged("it has %v in place of %v", m, b.Moment))
	}
	return tidy(r.machine)
}

func (r *Reader) openMachine(s Settings) error {
	r.trial = trialEngine{Engine: r.engine}
	m, err := machine.Open(machine.Config{MinLeaseTTLSeconds: s.MinLeaseTTLSeconds,
		MaxLearners: s.MaxLearners, Keyspace: mvcc.Options{Memory: readerMemory}}, &r.trial)
	if err == nil {
		r.machine, r.settings = m, s
	}
	return err
}

// View returns the state. It is valid until the next call of Advance or Close.
func (r *Reader) View() *machine.View { return r.machine.View() }

// Machine returns the machine with the state, for a caller that has given an Engine.
func (r *Reader) Machine() *machine.Machine { return r.machine }

// Moment returns where the reader is. The time is up to a second after the last write.
func (r *Reader) Moment() Moment { return momentOf(r.View(), r.time) }

// Timeline returns the name of the timeline that the reader replays.
func (r *Reader) Timeline() string { return r.timeline.Name }

// Close deletes the temporary files.
func (r *Reader) Close() (err error) {
	if r.options.Engine == nil && r.engine != nil {
		err = r.engine.Close()
	}
	return errors.Join(err, os.RemoveAll(r.dir))
}

// Advance replays the log up to a later state. It calls each, if that is not nil, for each entry
// that changes keys. After an error the reader can only be closed.
func (r *Reader) Advance(ctx context.Context, to At, each func(Write) error) error {
	err := r.advance(ctx, to, each)
	switch {
	case isFault(err) && to.Revision == r.Moment().Revision:
		r.options.Warn(fmt.Errorf("%w. Changes of users, leases, limits and v2 keys after %v "+
			"are left out", err, r.Moment()))
		return nil
	case isFault(err):
		return fmt.Errorf("%w\nThe last good moment is %v%s", err, r.Moment(), r.goodAgain())
	case err == nil && (to.Revision > 0 || to.Entry > 0) && to.compare(r.Moment()) != 0:
		return fmt.Errorf("the archive does not have %v. The nearest moment is %v", to, r.Moment())
	}
	return err
}

func (r *Reader) goodAgain() string {
	for _, b := range r.timeline.Bases {
		if b.Log > r.next {
			return fmt.Sprint(". The next one is ", b.Moment)
		}
	}
	return ""
}

func (r *Reader) advance(ctx context.Context, to At, each func(Write) error) error {
	if arrived, err := r.apply(ctx, to, each); arrived || err != nil {
		return err
	}
	t := r.timeline
	for o, err := range r.archive.logObjects(ctx, t.Name, r.next, t.last) {
		if err == nil {
			err = r.take(o)
		}
		if err != nil {
			return doubtKey(err)
		}
		if arrived, err := r.apply(ctx, to, each); arrived || err != nil {
			return err
		}
		r.options.Progress("replay", o.Bytes-r.logBytes, t.head.Bytes-r.logBytes)
	}
	return nil
}

// take makes the next log object the present one.
func (r *Reader) take(o *logObject) error {
	applied := r.machine.Applied()
	if o.First > applied+1 || r.object != nil && o.First != r.object.Last+1 {
		return r.archive.fault(logName(o.Timeline, o.Number),
			damaged("its first entry, %d, does not continue the log", o.First))
	}
	r.object, r.next = o, o.Number+1
	r.followClock(o)
	if o.Settings != r.settings && o.Last > applied {
		return r.openMachine(o.Settings)
	}
	return nil
}

// replayError is an error of the state machine. No retry helps.
type replayError struct{ error }

func (e replayError) Unwrap() error { return e.error }

// apply replays what is left of the present object, but not beyond a state.
func (r *Reader) apply(ctx context.Context, to At, each func(Write) error) (arrived bool, _ error) {
	o := cmp.Or(r.object, &logObject{})
	for _, m := range o.Moments {
		if m.Index < r.machine.Applied() {
			continue
		}
		if !to.Time.IsZero() && r.hasTime(to.Time, m) {
			return true, nil
		}
		for last := min(m.Index, o.Last); r.machine.Applied() < last; r.time = m.Time {
			if err := ctx.Err(); err != nil {
				return true, err
			}
			applied := r.machine.Applied()
			entries := o.entries[applied+1-o.First:][:min(last-applied, replayChunk)]
			err := r.applySome(entries, m, to, each)
			if _, ok := errors.AsType[*machine.UnknownEntryError](err); ok {
				err = r.needsWriter("this cairn does not know one of its commands")
			}
			if err != nil {
				return false, replayError{err}
			}
			if r.machine.Applied() == applied {
				return true, nil
			}
		}
		if v := r.View(); v.Applied == m.Index && v.KV.Rev() != m.Revision {
			return false, replayError{r.needsWriter(fmt.Sprintf("the cluster had %v, but the "+
				"replay gives revision %d", m, v.KV.Rev()))}
		}
		if m.Time.After(r.time) {
			r.time = m.Time
		}
	}
	return to.room(r.Moment()) == 0 && !r.completes(to), nil
}

// applySome applies the first of some entries of a moment, or none if the reader is at the state.
func (r *Reader) applySome(entries []*raftpb.Entry, m Moment, to At, each func(Write) error) error {
	at := m.Time
	if m.Late {
		at = time.Time{}
	}
	switch here := r.Moment(); {
	case !r.completes(to):
		return Replay(r.machine, entries[:min(uint64(len(entries)), to.room(here))], at, each)
	case m.Revision == here.Revision:
		return Replay(r.machine, entries, at, each)
	case m.Revision-here.Revision == int64(m.Index-here.Index): // each entry makes a revision
		return nil
	}
	return r.applyUnlessWrite(entries[0])
}

// completes reports whether the reader has the wanted revision, and goes on to its last entry.
// Users, leases, limits and v2 keys change without a revision.
func (r *Reader) completes(to At) bool {
	return !r.options.KeysOnly && to.Revision == r.View().KV.Rev()
}

// hasTime reports whether the reader is at the place of a time, and must not apply the next moment.
func (r *Reader) hasTime(at time.Time, next Moment) bool {
	index := r.place.from.Index
	return r.machine.Applied() >= index &&
		(next.Time.After(at) || r.place.Doubt != "" && next.Index > index)
}

// followClock notices where the times of an object go back.
func (r *Reader) followClock(o *logObject) {
	for _, m := range o.Moments {
		if m.Index < r.lastRead.Index {
			continue
		}
		if stepsBack(r.lastRead, m) {
			r.time = m.Time
			if r.options.onStepBack != nil {
				r.options.onStepBack(r.lastRead, m)
			}
		}
		r.lastRead = m
	}
}

func (r *Reader) needsWriter(why string) error {
	return fmt.Errorf("%s: %s. Use the version that wrote it: cairn %s",
		r.archive.URLOf(logName(r.object.Timeline, r.object.Number)), why, r.object.Version)
}
