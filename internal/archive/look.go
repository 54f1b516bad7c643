package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// This file has what members read from the store between their uploads. The pauses follow
// --archive-every, with which the operator has chosen between delay and the number of requests.

// readTimelines bounds the timelines that a follower reads, the newest first.
const readTimelines = 4

// pollPause is for a command that waits for an object.
func pollPause(every time.Duration) time.Duration {
	return min(max(cmp.Or(every, time.Second), 20*time.Millisecond), time.Second)
}

// lookPause is for a leader that looks for new timelines and markers.
func lookPause(every time.Duration) time.Duration {
	return max(3*pollPause(every), min(every, idleEvery))
}

// checkPause is for longer listings.
func checkPause(every time.Duration) time.Duration { return 30 * pollPause(every) }

// responseTime is more than a leader needs to see a new name in the store, and to write an object.
func responseTime(every time.Duration) time.Duration { return 2*lookPause(every) + time.Second }

// watchTop runs beside the uploads of a leader, because a slow listing must not delay the log.
func (s *Shipper) watchTop(ctx context.Context) {
	for clock.Sleep(ctx, lookPause(s.Every)) == nil {
		if s.head.Load() != nil && !s.logFails() {
			s.look(ctx)
		}
	}
}

// look makes a leader respond to what others have put into the store. The next upload reports an
// outage.
func (s *Shipper) look(ctx context.Context) {
	timelines, markers, err := s.Archive.top(ctx)
	if err != nil {
		return
	}
	h, neighbors := s.head.Load(), *s.neighbors.Load()
	for _, name := range timelines {
		if name != h.Timeline && !slices.Contains(neighbors, name) {
			s.requestObject() // see Link.Notice
		}
	}
	for _, name := range markers {
		number, isOwn := strings.CutPrefix(name, baseMarker+"-"+h.Timeline+"-")
		if n, err := strconv.ParseUint(number, 10, 63); isOwn && err == nil && n <= h.Number &&
			!slices.Contains(neighbors, name) {
			s.baseWanted.Store(new(wantedBase{h.Timeline, n + 1}))
		}
		if name == markerName(retiredMarker, h.Timeline, h.Number) {
			s.requestObject() // the timeline of a running cluster is not retired
		}
	}
	names := slices.Concat(timelines, markers)
	if !slices.Equal(names, neighbors) {
		s.surveyDue.Store(true)
	}
	s.neighbors.Store(&names)
	// A lifecycle rule may expire the probe. A listing that finds nothing is repeated from the
	// start.
	if len(timelines) > 0 && !slices.Contains(markers, objects.ProbeName) {
		_ = objects.Probe(ctx, s.Archive.Store)
	}
}

// lookForNextObject lets an idle leader notice that a copy, or promote, has taken its timeline. Its
// next upload may be a minute away.
func (s *Shipper) lookForNextObject(ctx context.Context) {
	if time.Since(s.created) < s.Every {
		return
	}
	h := s.head.Load()
	if _, err := s.Archive.Store.Get(ctx, logName(h.Timeline, h.Number+1)); err == nil {
		s.attached = false
		s.hurry.raise()
	}
}

// requestObject makes the leader write a log object now, also without new entries.
func (s *Shipper) requestObject() {
	s.objectDue.Store(true)
	s.hurry.raise()
}

// readAsFollower proves now and then that this member could take over the archive.
func (s *Shipper) readAsFollower(ctx context.Context) {
	var warned time.Time
	probed := false
	for pause := lookPause(s.Every); clock.Sleep(ctx, pause) == nil; {
		if pause = lookPause(s.Every); s.Member.IsLeader() || !s.Member.HasLeader() {
			continue
		}
		seen := Details{Timelines: map[string]time.Time{}, Since: now()}
		if !probed {
			seen.ReadErr = objects.Probe(ctx, s.Archive.Store)
			probed = seen.ReadErr == nil
		}
		if probed {
			seen.ReadErr = s.readEnds(ctx, &seen)
		}
		s.mu.Lock()
		failedBefore := s.seen.ReadErr != nil
		s.seen = seen
		s.mu.Unlock()
		// A missing permission or key stays until the operator acts, so haste would only cost
		// money.
		if seen.ReadErr == nil || failedBefore && isFault(seen.ReadErr) {
			pause = checkPause(s.Every)
		}
		// At first, the leader may not have begun yet.
		if seen.ReadErr != nil && failedBefore && ctx.Err() == nil {
			s.failures.Add(1)
			if time.Since(warned) >= longestPause {
				warned = time.Now()
				s.Logger.Warn("cannot read the archive that the leader writes", "archive",
					s.Archive.URL, "error", seen.ReadErr.Error())
			}
		}
	}
}

// Ends returns the time in the last object of the newest timelines of a cluster. It is for a spare,
// which has no log to compare them with. It writes nothing.
func (a *Archive) Ends(ctx context.Context, of cluster.ID) (map[string]time.Time, error) {
	names, _, err := a.top(ctx)
	names = slices.DeleteFunc(names, func(n string) bool { return !belongsTo(n, of) })
	ends := map[string]time.Time{}
	for _, name := range slices.Backward(names[max(len(names)-readTimelines, 0):]) {
		h, readErr := a.openEnd(ctx, name)
		if len(ends) == 0 {
			err = cmp.Or(err, readErr)
		}
		if h != nil {
			ends[name] = h.Written
		}
	}
	if err == nil && len(ends) == 0 {
		err = fmt.Errorf("%s has no timeline of this cluster", a.URL)
	}
	return ends, err
}

// readEnds reads the last object of the newest timelines with the ID of this cluster. The same
// requests update Promotion.
func (s *Shipper) readEnds(ctx context.Context, seen *Details) error {
	applied := s.Member.View().Applied
	own, err := s.lookForPromotion(ctx)
	if len(own) > 0 {
		err = nil // each timeline has its own errors
	}
	var furthest *header
	for _, t := range slices.Backward(own[max(len(own)-readTimelines, 0):]) {
		h, newest := &t.head, len(seen.Timelines) == 0
		if newest {
			err = cmp.Or(err, cmp.Or(t.Faults...))
		}
		if !t.endKnown() || t.End > 0 || !s.sameHistory(h) {
			continue
		}
		seen.Timelines[t.Name] = h.Written
		if furthest == nil || h.Last > furthest.Last { // names depend on clocks
			furthest = h
		}
		if newest {
			s.mu.Lock()
			if s.restorable, s.archived = h.newest().Time, h.Last; h.Last >= applied {
				s.restorable = seen.Since
			}
			s.restorable = cmp.Or(h.Stalled, s.restorable)
			s.mu.Unlock()
		}
	}
	if furthest != nil {
		s.noteSighting(furthest.Timeline)
	}
	if err == nil && len(seen.Timelines) == 0 {
		return fmt.Errorf("%s has no timeline of this cluster", s.Archive.URL)
	}
	return err
}
