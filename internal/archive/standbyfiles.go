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
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// This file keeps a whole copy on the disk of a standby, from its first base to its member.

// The formats of a position (docs/format/archive.md).
const (
	positionFormat = 1
	// lateFormat is only for a Late copy. Release 0.4.0 would forget that it is late, and make a
	// member of it without asking the cluster. All other copies stay readable for that release.
	lateFormat = 2
)

// tempSuffix marks a BaseFile that is being downloaded.
const tempSuffix = ".tmp"

// position is the content of a standby's file. After a crash, the database may be further.
type position struct {
	Format   int       `json:"format"`
	Timeline string    `json:"timeline"`
	Only     string    `json:"only,omitempty"` // the timeline in the URL
	Next     uint64    `json:"next"`
	Time     time.Time `json:"time"`
	Settings
	NewRevision int64   `json:"newRevision"`
	Base        *Base   `json:"base,omitempty"` // describes the BaseFile, if that exists
	Ending      *Ending `json:"ending,omitempty"`
}

// Ending is where a standby has stopped for good, and what its member adds to the revision.
type Ending struct {
	Moment Moment `json:"moment"`
	Bump   uint64 `json:"bump"`
}

// Resume opens the copy of an earlier run, if there is one. It needs no store.
func (s *Standby) Resume(ctx context.Context) (found bool, _ error) {
	data, err := os.ReadFile(s.File)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	var p position
	if err = cmp.Or(err, json.Unmarshal(data, &p)); err == nil &&
		(p.Format != positionFormat && p.Format != lateFormat || !IsTimeline(p.Timeline)) {
		err = errors.New("this cairn does not know its format")
	}
	if err == nil && !slices.Contains([]string{"", p.Only, p.Timeline}, s.Archive.Only) {
		err = errors.New("the standby has a copy of the timeline " + p.Timeline)
	}
	if err != nil {
		return false, fmt.Errorf("%s: %w. %s", s.File, err, s.howToBeginAgain())
	}
	_ = os.Remove(s.BaseFile + tempSuffix) // a crash may have left a download as large as the data
	s.Late = p.Format == lateFormat
	s.Reader = &Reader{archive: s.Archive, options: s.Options.complete(), engine: s.Options.Engine,
		timeline: &Timeline{Name: p.Timeline, NewRevision: p.NewRevision},
		next:     p.Next, time: p.Time}
	_, err = os.Stat(s.BaseFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the engine may be empty
		return true, err
	}
	if err == nil && p.Base != nil {
		return true, s.loadMoved(ctx, p.Base)
	}
	s.Ending = p.Ending
	return true, s.openMachine(p.Settings)
}

func (s *Standby) howToBeginAgain() string {
	return "This copy may be the last one. To begin with a new copy, stop the standby and move " +
		filepath.Dir(s.File) + " to a safe place"
}

// Begin loads the newest base of a timeline into the empty engine.
func (s *Standby) Begin(ctx context.Context, t *Timeline) (err error) {
	if s.Reader, err = s.retrying().openBase(ctx, t, t.Bases, s.Options); err != nil {
		return err
	}
	if s.Accept != nil {
		if err := s.Accept(s.View()); err != nil {
			return errors.Join(err, s.Close())
		}
	}
	s.archive, s.looked = s.Archive, time.Now()
	return errors.Join(s.Close(), s.save()) // only the empty temporary directory goes
}

func (s *Standby) save() error {
	if err := s.engine.Flush(); err != nil {
		return err
	}
	p := position{positionFormat, s.timeline.Name, s.Archive.Only, s.next, s.time, s.settings,
		s.timeline.NewRevision, s.base, s.Ending}
	if s.Late {
		p.Format = lateFormat
	}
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

// End records that the caller now changes the copy into a member. A later run repeats only that.
func (s *Standby) End(e Ending) error {
	s.Ending = &e
	return s.save()
}

// moveTo returns a MovedError when the newest base of a timeline is on the disk.
func (s *Standby) moveTo(ctx context.Context, t *Timeline) error {
	temp := s.BaseFile + tempSuffix
	defer func() { _ = os.Remove(temp) }()
	s.base, s.timeline.NewRevision = t.Bases[len(t.Bases)-1], t.NewRevision
	if err := s.retrying().downloadDurably(ctx, s.base, temp, s.options.Progress); err != nil {
		return err
	}
	if err := s.save(); err != nil {
		return err
	}
	if err := vfs.Rename(vfs.OS(), temp, s.BaseFile); err != nil {
		return err
	}
	return &MovedError{t}
}

// loadMoved loads the file of moveTo into the empty engine.
func (s *Standby) loadMoved(ctx context.Context, b *Base) error {
	s.base = b
	s.timeline.Name, _, _ = strings.Cut(b.Name, "/")
	if err := s.load(ctx, b, s.BaseFile); err != nil {
		return err
	}
	if err := s.save(); err != nil {
		return err
	}
	s.base = nil
	return errors.Join(os.Remove(s.BaseFile), vfs.SyncDir(vfs.OS(), filepath.Dir(s.BaseFile)))
}

// retrying is for a base: one broken download must not waste the other parts.
func (s *Standby) retrying() *Archive {
	a := *s.Archive
	a.Store = objects.Retrying(a.Store, s.Options.complete().Warn)
	return &a
}
