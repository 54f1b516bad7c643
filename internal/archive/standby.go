package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const (
	positionFormat = 1
	// saveEvery bounds what a standby has to read again after a crash.
	saveEvery = 10 * time.Second
)

// MovedError tells a standby to begin again with the newest base of a timeline. That base is
// readable, and includes the data of the standby.
type MovedError struct{ To *Timeline }

func (e *MovedError) Error() string { return "a base of the timeline " + e.To.Name + " has newer data" }

// position is the content of a standby's file. After a crash, the database may be further.
type position struct {
	Format   int       `json:"format"`
	Timeline string    `json:"timeline"`
	Only     string    `json:"only,omitempty"` // the timeline in the URL
	Next     uint64    `json:"next"`
	Time     time.Time `json:"time"`
	Settings
	NewRevision int64 `json:"newRevision"`
}

// Standby replays a timeline as it grows. Whatever happens to the store, it keeps its data and
// waits. It gives them up only for a base that includes them.
type Standby struct {
	Archive *Archive
	Options Options // with an Engine
	// File exists while the engine has a copy with which a later run can go on.
	File string
	// Tell gets the state after each step, and what keeps the standby from going on.
	Tell func(Moment, error)

	*Reader
	saved   time.Time
	looked  time.Time
	problem error // that the last look has found
}

// Resume opens the copy of an earlier run, if there is one. It needs no store.
func (s *Standby) Resume() (found bool, _ error) {
	data, err := os.ReadFile(s.File)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	var p position
	if err = cmp.Or(err, json.Unmarshal(data, &p)); err == nil &&
		(p.Format != positionFormat || !IsTimeline(p.Timeline)) {
		err = errors.New("this cairn does not know its format")
	}
	if err == nil && !slices.Contains([]string{"", p.Only, p.Timeline}, s.Archive.Only) {
		err = errors.New("the standby has a copy of the timeline " + p.Timeline)
	}
	if err != nil {
		return false, fmt.Errorf("%s: %w. %s", s.File, err, s.howToBeginAgain())
	}
	s.Reader = &Reader{archive: s.Archive, options: s.Options.complete(), engine: s.Options.Engine,
		timeline: &Timeline{Name: p.Timeline, NewRevision: p.NewRevision},
		next:     p.Next, time: p.Time}
	return true, s.openMachine(p.Settings)
}

func (s *Standby) howToBeginAgain() string {
	return "To give up this copy, stop the standby and delete " + filepath.Dir(s.File)
}

// Begin loads the newest base of a timeline into the empty engine.
func (s *Standby) Begin(ctx context.Context, t *Timeline) (err error) {
	a := *s.Archive // one broken download must not waste the other parts
	a.Store = objects.Retrying(a.Store, s.Options.complete().Warn)
	if s.Reader, err = a.openBase(ctx, t, t.Bases, s.Options); err != nil {
		return err
	}
	s.archive, s.looked = s.Archive, time.Now()
	return errors.Join(s.Close(), s.save()) // only the empty temporary directory goes
}

func (s *Standby) save() error {
	if err := s.engine.Flush(); err != nil {
		return err
	}
	p := position{positionFormat, s.timeline.Name, s.Archive.Only, s.next, s.time, s.settings,
		s.timeline.NewRevision}
	if o := s.object; o != nil && (o.End > 0 || o.Last > s.machine.Applied()) {
		p.Next = o.Number
	}
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	s.saved = time.Now()
	return replaceFile(s.File, data)
}

// Release ends the protection of the copy, before the caller changes or deletes it.
func (s *Standby) Release() error {
	if err := os.Remove(s.File); err != nil {
		return err
	}
	return vfs.SyncDir(vfs.OS(), filepath.Dir(s.File))
}

// Follow replays each new log object, until Promote ends the timeline. It returns the revision that
// the new cluster begins with.
func (s *Standby) Follow(ctx context.Context) (revision int64, _ error) {
	for s.end() == 0 {
		before := s.next
		err := s.step(ctx)
		if _, final := errors.AsType[replayError](err); final {
			return 0, err
		}
		every := cmp.Or(s.object, &logObject{header: s.timeline.head}).Every
		stuck := s.next == before
		if !stuck {
			s.problem, s.looked = nil, time.Now()
		} else if time.Since(s.looked) >= checkPause(every) {
			s.problem, s.looked = s.look(ctx, err), time.Now()
		}
		if _, moved := errors.AsType[*MovedError](s.problem); moved {
			return 0, s.problem
		}
		if ctx.Err() != nil {
			return 0, errors.Join(ctx.Err(), s.save())
		}
		if time.Since(s.saved) >= saveEvery {
			err = cmp.Or(s.save(), err)
		}
		s.Tell(s.Moment(), cmp.Or(s.problem, err))
		if stuck {
			_ = clock.Sleep(ctx, pollPause(every))
		}
	}
	return s.end(), nil
}

// Finish replays what it can read, and waits for no promotion. It returns a first revision that is
// rounded, so that standbys with the same data agree on it.
func (s *Standby) Finish(ctx context.Context) (revision int64, _ error) {
	problem := s.look(ctx, nil)
	for moving := true; moving && s.end() == 0; {
		before := s.next
		err := s.step(ctx)
		if _, final := errors.AsType[replayError](err); final || ctx.Err() != nil {
			return 0, cmp.Or(err, ctx.Err())
		}
		moving, problem = s.next > before, cmp.Or(err, problem)
	}
	if s.end() > 0 {
		return s.end(), nil
	}
	if problem != nil {
		s.options.Warn(fmt.Errorf("writes after %v may be missing: %w", s.Moment(), problem))
	}
	least := max(s.timeline.NewRevision, s.Moment().Revision+revisionGap)
	return (least/revisionGap + 1) * revisionGap, nil
}

func (s *Standby) end() int64 { return cmp.Or(s.object, &logObject{}).End }

// step replays the objects that the last listing has shown, or else the next one if it has come.
func (s *Standby) step(ctx context.Context) error {
	o, err := s.Archive.readLog(ctx, s.timeline.Name, s.next)
	if errors.Is(err, objects.ErrNotFound) && s.next > s.timeline.last {
		return nil
	}
	if errors.Is(err, ErrKey) { // the operator may have added the new key meanwhile
		if keys, err := ReadKeys(s.Archive.Keys.file); err == nil {
			s.Archive.Keys = keys
		}
	}
	if err == nil {
		err = s.take(o)
	}
	if err != nil {
		return err
	}
	return s.advance(ctx, At{}, nil)
}

// look finds out why no object comes. failure is the error of the last step.
func (s *Standby) look(ctx context.Context, failure error) error {
	a := s.Archive
	all, err := a.Timelines(ctx)
	if err != nil {
		return err
	}
	own := named(all, s.timeline.Name)
	if own != nil && own.unread == nil {
		s.timeline = own
	}
	if own != nil && own.last >= s.next && !isFault(failure) {
		return nil // it has come meanwhile, or the next step finds that it is lost
	}
	if own != nil && own.Restorable() && own.Bases[len(own.Bases)-1].Log > s.next {
		return s.moveTo(ctx, own)
	}
	successors := those(all, func(t *Timeline) bool { return s.mayMoveTo(t, own) })
	next := those(successors, func(t *Timeline) bool { return t.End > 0 })
	if len(next) == 0 { // else the other standbys have finished there
		next = those(successors, func(t *Timeline) bool {
			return !slices.Contains(successors, t.Successor)
		})
	}
	others := those(all, func(t *Timeline) bool { return t != own && t.IsTip() })
	switch {
	case len(next) == 1 && next[0].Restorable():
		return s.moveTo(ctx, next[0])
	case own == nil:
		return fmt.Errorf("%s is gone. %s", a.URLOf(s.timeline.Name), s.howToBeginAgain())
	case failure != nil || own.age() < silence:
		return nil
	case len(others) > 0:
		return fmt.Errorf("%s gets no more objects, and no single timeline continues it. %s. "+
			"The archive also has:%s", a.URLOf(own.Name), s.howToBeginAgain(), a.describe(others))
	}
	return fmt.Errorf("%s has got no object since %v", a.URLOf(own.Name), own.To)
}

// mayMoveTo reports whether a timeline has taken over from that of the standby, which is nil if
// retention has deleted it.
func (s *Standby) mayMoveTo(t, own *Timeline) bool {
	name := s.timeline.Name
	if s.Archive.Only != "" && t.Name[len(stampLayout):] != name[len(stampLayout):] {
		return false // a standby with a timeline in its URL stays with that cluster
	}
	link, _ := t.head.linkTo(name)
	own = cmp.Or(own, &Timeline{Name: name, last: link.Number})
	return own.End == 0 && t.succeeds(own) && link.Index >= s.machine.Applied()
}

// moveTo returns a MovedError if it can read the newest base of a timeline.
func (s *Standby) moveTo(ctx context.Context, t *Timeline) error {
	b := t.Bases[len(t.Bases)-1]
	if err := s.Archive.download(ctx, b, os.DevNull, s.options.Progress); err != nil {
		return err
	}
	return &MovedError{t}
}
