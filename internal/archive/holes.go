package archive

import (
	"context"
	"fmt"
	"path"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// baseMarker asks the leader for a base that begins after an object.
const baseMarker = "base"

// Hole is a missing or empty object. Listings show it; only a replay finds other damage.
type Hole struct {
	Err error
	// Until is the base from which on restores work again. It is nil if there is none.
	Until *Base
}

// Holes returns one hole for each base that lacks a part, or log before the next base.
func (a *Archive) Holes(ctx context.Context, t *Timeline) (holes []Hole, _ error) {
	for i, b := range t.Bases {
		last, next := t.last, (*Base)(nil)
		if i+1 < len(t.Bases) {
			next = t.Bases[i+1]
			last = next.Log
		}
		err := a.checkParts(ctx, b)
		if err == nil {
			_, err = a.checkLog(ctx, t.Name, b.Log, last)
		}
		if isFault(err) {
			holes = append(holes, Hole{err, next})
		} else if err != nil {
			return nil, err
		}
	}
	return holes, nil
}

// present says for each object in a folder whether it has content.
func (a *Archive) present(ctx context.Context, folder, after string) (map[string]bool, error) {
	items, err := a.list(ctx, folder, after)
	names := make(map[string]bool, len(items))
	for _, item := range items {
		names[path.Join(folder, item.Name)] = item.Size > 0
	}
	return names, err
}

// checkParts returns a fault if an object of a base is missing.
func (a *Archive) checkParts(ctx context.Context, b *Base) error {
	has, err := a.present(ctx, b.Name, "")
	if err != nil {
		return err
	}
	for n := range b.Parts {
		if !has[partName(b.Name, n)] {
			return a.fault(partName(b.Name, n), objects.ErrNotFound)
		}
	}
	if !has[doneName(b.Name)] {
		return a.fault(doneName(b.Name), objects.ErrNotFound)
	}
	return nil
}

// checkLog returns the last missing object from first to last, as its number and as a fault.
func (a *Archive) checkLog(
	ctx context.Context, timeline string, first, last uint64,
) (missing uint64, err error) {
	var has map[string]bool
	for end := last + 1; end > first; end-- {
		n := end - 1
		if n == last || end%perFolder == 0 {
			if has, err = a.present(ctx, logFolder(timeline, n), nameBefore(first, n)); err != nil {
				return 0, err
			}
		}
		if !has[logName(timeline, n)] {
			return n, a.fault(logName(timeline, n), objects.ErrNotFound)
		}
	}
	return 0, nil
}

// RequestBase asks the leader of a timeline for a new base, and waits for it.
func (a *Archive) RequestBase(ctx context.Context, t *Timeline) (*Base, error) {
	switch {
	case t.head.Format == 0 && len(t.Faults) > 0:
		return nil, t.Faults[0]
	case t.End > 0:
		return nil, fmt.Errorf("%s was promoted, and takes no more objects", a.URLOf(t.Name))
	case t.head.Format > 0 && t.head.Every == 0:
		return nil, fmt.Errorf("the leader runs cairn %s, which takes no requests for a base: "+
			"upgrade it", t.head.Version)
	}
	marker := markerName(baseMarker, t.Name, t.last)
	if err := a.createMarker(ctx, marker); err != nil {
		return nil, err
	}
	// A marker that stays does no harm: the next base fulfills it.
	defer func() { _ = a.Store.Delete(context.WithoutCancel(ctx), marker) }()
	limit := responseTime(t.head.Every) + 20*time.Second
	for last, heard := t.last, time.Now(); time.Since(heard) < limit; {
		if err := clock.Sleep(ctx, pollPause(t.head.Every)); err != nil {
			return nil, fmt.Errorf("no new base yet, and \"cairn doctor\" shows errors of the "+
				"leader: %w", err)
		}
		present := a.timeline(ctx, t.Name)
		for _, b := range present.Bases {
			if b.Log > t.last {
				return b, nil
			}
		}
		if present.last > last {
			last, heard, limit = present.last, time.Now(), silence
		}
	}
	return nil, fmt.Errorf("no leader has written to %s for %v: start the cluster, or ask "+
		"\"cairn doctor\"", a.URLOf(t.Name), limit)
}
