package archivecmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// longestWait is the longest pause of a standby that cannot begin yet.
const longestWait = 30 * time.Second

// standby is one run of "cairn restore --follow".
type standby struct {
	*Restore
	archive *archive.Archive
	to      datadir.Restoration
	state   *standbyState
	next    *archive.Timeline // with which the next copy begins; nil if it is not chosen yet
	kept    bool              // the disk has a copy that outlasts this run
}

// errNotYet marks a failure to get the first copy. The standby tries again.
var errNotYet = errors.New("the standby has no data yet, and waits")

func (r *Restore) standBy(
	ctx context.Context, dir datadir.Dir, to datadir.Restoration,
) (*datadir.Restored, error) {
	a, err := r.Open()
	if err != nil {
		return nil, err
	}
	s := &standby{Restore: r, archive: a, to: to, state: newStandbyState(r.Stderr)}
	defer s.state.line.Clear()
	stop, err := s.state.serve(r.Listen)
	if err != nil {
		return nil, err
	}
	defer stop()
	to.Resume, to.Replay = true, s.replay
	for began := time.Now(); ; {
		done, err := dir.Restore(ctx, to)
		moved, hasMoved := errors.AsType[*archive.MovedError](err)
		switch {
		case err != nil && ctx.Err() != nil && s.kept:
			return nil, errors.New("interrupted: the standby keeps its copy, and the same command " +
				"goes on with it")
		case hasMoved:
			s.state.tell(archive.Moment{}, fmt.Errorf("beginning again: %w", moved))
			s.next, began = moved.To, time.Now()
		case errors.Is(err, errNotYet) && ctx.Err() == nil:
			s.state.tell(archive.Moment{}, err)
			pause := min(time.Since(began)/4+100*time.Millisecond, longestWait)
			if err := clock.Sleep(ctx, pause); err != nil {
				return nil, err
			}
		default:
			return done, err
		}
	}
}

func (s *standby) replay(
	ctx context.Context, dir string, eng engine.Engine,
) (none datadir.Replayed, err error) {
	options, end := ReaderOptions(s.Stderr)
	defer end()
	options.Dir, options.Engine = dir, eng
	copied := &archive.Standby{Archive: s.archive, Options: options, Tell: s.state.tell,
		File: filepath.Join(dir, datadir.ResumeFile)}
	if s.kept, err = copied.Resume(); err == nil && !s.kept {
		err = s.begin(ctx, copied)
	}
	if err != nil {
		return none, err
	}
	s.kept = true
	follow := copied.Follow
	if s.Finish {
		follow = copied.Finish
	}
	revision, err := follow(ctx)
	if _, moved := errors.AsType[*archive.MovedError](err); err != nil && !moved {
		return none, err
	}
	if err := copied.Release(); err != nil {
		return none, err
	}
	if s.kept = false; err != nil {
		return none, err
	}
	return s.result(s.archive, copied.Reader, revision, dir, s.to)
}

// begin makes the first copy.
func (s *standby) begin(ctx context.Context, copied *archive.Standby) (err error) {
	if s.Finish {
		return errors.New("--finish needs the copy of a standby in --data-dir: check the " +
			"directory, or restore with --at")
	}
	var t *archive.Timeline
	if s.next == nil {
		t, _, err = s.find(ctx, s.archive, s.to)
	} else {
		only := *s.archive
		only.Only = s.next.Name
		t, err = only.Find(ctx, archive.At{})
	}
	if err == nil {
		err = copied.Begin(ctx, t)
	}
	if err != nil && !errors.Is(err, archive.ErrKey) { // to wait does not correct a setting
		return fmt.Errorf("%w: %w", errNotYet, err)
	}
	return err
}
