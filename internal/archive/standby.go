package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

const (
	followEvery = time.Second
	// lookEvery is how often a standby that gets no objects looks for the reason.
	lookEvery       = 30 * time.Second
	promoteAttempts = 20
)

// MovedError tells a standby to begin again with another timeline.
type MovedError struct{ To *Timeline }

func (e *MovedError) Error() string { return "the cluster now writes to the timeline " + e.To.Name }

// Follow replays each new log object, until Promote ends the timeline. It returns the revision that
// the new cluster begins with. It outlasts outages of the store. The reader must be at the latest
// state.
func (r *Reader) Follow(ctx context.Context, tell func(Moment)) (revision int64, _ error) {
	tell(r.Moment())
	heard, looked := time.Now(), time.Now()
	for r.object.End == 0 {
		o, err := r.archive.readLog(ctx, r.timeline.Name, r.next)
		if err == nil {
			if err = r.take(o); err == nil {
				_, err = r.apply(ctx, At{}, nil)
			}
			if err != nil {
				return 0, err
			}
			tell(r.Moment())
			heard, looked = time.Now(), time.Now()
			continue
		}
		if errors.Is(err, objects.ErrNotFound) {
			if err = nil; time.Since(looked) >= lookEvery {
				err, looked = r.explainSilence(ctx, time.Since(heard)), time.Now()
			}
		}
		if _, moved := errors.AsType[*MovedError](err); moved || isFault(err) {
			return 0, err
		}
		if err != nil && ctx.Err() == nil {
			r.options.Warn(err)
		}
		if err := clock.Sleep(ctx, followEvery); err != nil {
			return 0, err
		}
	}
	return r.object.End, nil
}

// explainSilence returns an error if the next object will never come.
func (r *Reader) explainSilence(ctx context.Context, silent time.Duration) error {
	all, err := r.archive.Choices(ctx)
	if err != nil {
		return err
	}
	var next *Timeline
	for _, t := range all {
		switch {
		case t.Name == r.timeline.Name:
			if t.last >= r.next { // it has come meanwhile, or it is lost
				_, err := r.archive.get(ctx, logName(t.Name, r.next))
				return err
			}
		case !t.Restorable() || !t.To.Time.After(r.time):
		case next != nil && next.End > 0: // the other standbys have finished there
		case t.End > 0 || silent >= silence && t.succeeds(r.Moment()):
			next = t
		case silent >= silence:
			err = fmt.Errorf("the standby keeps its data: %s is newer, but does not continue them. "+
				"To follow it, start again with that URL", r.archive.URLOf(t.Name))
		}
	}
	if next != nil {
		return &MovedError{next}
	}
	return err
}

// Promote ends the latest timeline, so that its standbys finish. Without force, it refuses if the
// cluster may still run. A timeline that has ended stays as it is.
func (a *Archive) Promote(ctx context.Context, force bool) (*Timeline, error) {
	t, err := a.Find(ctx, At{})
	for attempt := 0; err == nil && t.End == 0; attempt++ {
		if t.head.Format == 0 || t.head.Number != t.last {
			return nil, errors.Join(fmt.Errorf("no standby can reach the end of %s: restore with "+
				"--at", a.URLOf(t.Name)), firstFault([]*Timeline{t}))
		}
		if !force && t.age() < silence {
			return nil, fmt.Errorf("the cluster wrote to the archive %v ago, and may still take "+
				"writes. Stop it first. Then add --force, or wait %v", t.age().Round(time.Second),
				silence)
		}
		end := logObject{header: t.head.following()}
		end.End = t.NewRevision
		if err = a.createLog(ctx, &end); err == nil {
			t.End = end.End
		} else if errors.Is(err, objects.ErrExists) && attempt < promoteAttempts {
			err = a.readHead(ctx, t) // the leader was faster
		}
	}
	return t, err
}
