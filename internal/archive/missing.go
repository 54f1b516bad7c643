package archive

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// A directory that is not mounted looks like a new archive. So a member remembers the timeline that
// it has seen there, and writes no data to a store that lacks it, until an operator agrees.

// missingMarker precedes the timeline in the name of a marker. A leader waits for that timeline.
const missingMarker = "missing-"

// sighting says that an archive has had a timeline. The zero value means that nothing is known.
type sighting struct {
	Place    string `json:"place"` // see placeOf
	Timeline string `json:"timeline"`
}

// placeOf returns one text for all spellings of the URL of an archive.
func placeOf(url string) string {
	at, _ := objects.Parse(url)
	if at.Bucket != "" {
		return "s3://" + path.Join(at.Bucket, at.Path)
	}
	dir, _ := filepath.Abs(at.Path) // without a working directory, the store fails anyway
	return dir
}

// isMissingFrom reports whether a store with these timelines is not the archive that was seen.
func (s sighting) isMissingFrom(place string, id cluster.ID, timelines []string) bool {
	if s.Place != place || !belongsTo(s.Timeline, id) {
		return false // the operator has named another archive, or the member has another cluster
	}
	// Retention deletes a timeline that a later one continues.
	return !slices.ContainsFunc(timelines, func(name string) bool {
		return belongsTo(name, id) && name >= s.Timeline
	})
}

func (s *Shipper) noteSighting(timeline string) {
	s.sighting.Store(&sighting{Place: s.place, Timeline: timeline})
	s.missing.Store(false)
}

// Missing reports whether the last listing of the store has lacked the archive of this cluster.
func (s *Shipper) Missing() bool { return s.missing.Load() }

// checkSighting returns an error if the timelines in the store lack the one that was there.
func (s *Shipper) checkSighting(timelines []string) error {
	seen := s.sighting.Load()
	isMissing := seen.isMissingFrom(s.place, s.Member.ClusterID(), timelines)
	s.missing.Store(isMissing)
	if !isMissing {
		return nil
	}
	return fmt.Errorf("%s lacks the timeline %s, which it has had: %s", s.Archive.URL,
		seen.Timeline, missingAdvice)
}

const missingAdvice = "mount the archive, or put it back. If it is lost, run " +
	"\"cairn archive base\" to begin a new one there"

// awaitArchive is checkSighting for a member that wants to write. A leader leaves a marker, by
// which "cairn archive base" finds it, and goes on when that command has responded.
func (s *Shipper) awaitArchive(ctx context.Context, timelines, markers []string, leads bool) error {
	missing := s.checkSighting(timelines)
	lost := s.sighting.Load().Timeline
	switch {
	case missing == nil || !leads:
		return missing
	case slices.Contains(markers, markerName(baseMarker, lost, 0)):
		return nil // an operator has given it up
	case !slices.Contains(markers, missingMarker+lost):
		// The next attempt repeats a failed request, and the missing archive is the greater news.
		_ = s.Archive.Store.Create(ctx, missingMarker+lost, []byte("A leader waits for it.\n"))
	}
	return missing
}

// endWait removes the markers of awaitArchive. After a failure, "cairn archive base" does so.
func (s *Shipper) endWait(ctx context.Context, markers []string) {
	for _, name := range markers {
		if strings.HasPrefix(name, missingMarker) && belongsTo(name, s.Member.ClusterID()) {
			_ = s.Archive.Store.Delete(ctx, name)
		}
	}
}

// Awaited returns the timelines that a leader has written, and does not find in this store.
func (a *Archive) Awaited(ctx context.Context) (timelines []string, _ error) {
	_, markers, err := a.top(ctx)
	for _, name := range markers {
		if lost, ok := strings.CutPrefix(name, missingMarker); ok && IsTimeline(lost) {
			timelines = append(timelines, lost)
		}
	}
	return timelines, err
}

// CheckAwaited returns an error if a leader waits for a timeline.
func (a *Archive) CheckAwaited(ctx context.Context) error {
	lost, err := a.Awaited(ctx)
	if err != nil || len(lost) == 0 {
		return err
	}
	return fmt.Errorf("a leader has written the timeline %s to %s, and does not find it there: %s",
		lost[0], a.URL, missingAdvice)
}

// GiveUp lets the leader that waits for a timeline go on without it. It returns the newest timeline
// of that cluster, once the leader writes again.
func (a *Archive) GiveUp(ctx context.Context, lost string) (*Timeline, error) {
	consent := markerName(baseMarker, lost, 0)
	if err := a.createMarker(ctx, consent); err != nil {
		return nil, err
	}
	// A consent that stays would also cover a later day on which the archive is not mounted.
	defer func() { _ = a.Store.Delete(context.WithoutCancel(ctx), consent) }()
	const limit = idleEvery // the longest --archive-every is half of it
	for began := time.Now(); time.Since(began) < limit; {
		if err := clock.Sleep(ctx, pollPause(0)/4); err != nil {
			return nil, err
		}
		awaited, err := a.Awaited(ctx)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(awaited, lost) {
			return a.lastWritten(ctx, lost[len(stampLayout):])
		}
	}
	// A leader that still waits leaves the marker again.
	return nil, errors.Join(fmt.Errorf("no leader has written to %s for %v: start the cluster, or "+
		"ask \"cairn doctor\"", a.URL, limit), a.Store.Delete(ctx, missingMarker+lost))
}

// lastWritten returns the timeline with the newest object among those whose names have a suffix.
func (a *Archive) lastWritten(ctx context.Context, suffix string) (*Timeline, error) {
	all, err := a.Timelines(ctx)
	if err != nil {
		return nil, err
	}
	all = those(all, func(t *Timeline) bool { return strings.HasSuffix(t.Name, suffix) })
	if len(all) == 0 {
		return nil, fmt.Errorf("the leader has begun no timeline in %s: ask \"cairn doctor\"", a.URL)
	}
	return slices.MaxFunc(all, func(x, y *Timeline) int {
		return x.head.Written.Compare(y.head.Written)
	}), nil
}
