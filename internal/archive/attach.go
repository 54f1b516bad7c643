package archive

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// tailSearch bounds the entries in which a new timeline looks for its first command.
const tailSearch = 256

// attach finds the newest timeline that the log of this member continues. If there is none, a
// leader begins one.
func (s *Shipper) attach(ctx context.Context, leads bool) (attached bool, _ error) {
	if !s.probed {
		if err := objects.Probe(ctx, s.Archive.Store); err != nil {
			return false, err
		}
		s.probed = true
	}
	names, markers, err := s.Archive.top(ctx)
	if err != nil {
		return false, err
	}
	if err := s.awaitArchive(ctx, names, markers, leads); err != nil {
		return false, err
	}
	attached, err = s.attachTo(ctx, names, leads)
	if attached {
		s.noteSighting(s.head.Load().Timeline)
		s.endWait(ctx, markers)
	}
	return attached, err
}

// attachTo is attach for a store that has these timelines.
func (s *Shipper) attachTo(ctx context.Context, names []string, leads bool) (bool, error) {
	s.neighbors.CompareAndSwap(nil, &names)
	for _, name := range slices.Backward(names) {
		if !belongsTo(name, s.Member.ClusterID()) || name == s.broken {
			continue
		}
		h, err := s.Archive.openEnd(ctx, name)
		if own := s.head.Load(); isRefusal(err) && own != nil && own.Timeline == name {
			// After a failed upload, a member needs no permission to know its own last object.
			last, _, listErr := s.Archive.lastNumber(ctx, name, nil)
			if listErr != nil || last != own.Number {
				return false, err
			}
			h, err = own, nil
		}
		if isRefusal(err) { // a new timeline helps only if that one is readable
			if _, probeErr := s.Archive.Store.Get(ctx, objects.ProbeName); probeErr != nil {
				return false, err
			}
		}
		if isFault(err) { // it may continue the earlier ones
			s.Logger.Warn("cannot continue a timeline of the archive", "error", err.Error())
			break
		}
		if err != nil {
			return false, err
		}
		if h == nil || !s.sameHistory(h) {
			continue
		}
		if h.Last > s.Member.View().Applied { // another log, or a newer leader of this one
			if !leads {
				return false, nil
			}
			if err := s.Member.Read(ctx); err != nil {
				return false, err
			}
		}
		if fits, err := s.fits(ctx, h); err != nil {
			return false, err
		} else if fits {
			s.head.Store(h)
			return true, nil
		}
	}
	if !leads {
		return false, nil
	}
	if err := s.Member.Read(ctx); err != nil || !s.Member.IsLeader() {
		return false, err
	}
	// The first listing has taken the old timelines on trust. Now the bookmarks know better.
	names, markers, err := s.Archive.top(ctx)
	if err == nil {
		err = s.awaitArchive(ctx, names, markers, leads)
	}
	if err == nil {
		err = s.begin(ctx)
	}
	return err == nil, err
}

// sameHistory reports whether this member may continue an object. A forced cluster may not,
// although its log fits. A timeline without a history gets one at the end of an upgrade.
func (s *Shipper) sameHistory(h *header) bool {
	own := s.Member.History().Name()
	return h.History.Name() == 0 || own == 0 || h.History.Name() == own
}

// openEnd returns the header of the last object of a timeline, or nil if no object can follow it.
func (a *Archive) openEnd(ctx context.Context, timeline string) (*header, error) {
	last, found, err := a.lastNumber(ctx, timeline, nil)
	if !found {
		return nil, err
	}
	o, err := a.readLog(ctx, timeline, last)
	if err != nil || o.End > 0 {
		return nil, err
	}
	return new(o.header), nil
}

// fits reports whether the log of this member has the tail of an object.
func (s *Shipper) fits(ctx context.Context, h *header) (bool, error) {
	if h.Tail.From == 0 || h.Last > s.Member.View().Applied {
		return false, nil
	}
	own, err := s.tailOf(ctx, h.Tail.From, h.Last)
	if errors.Is(err, wal.ErrGone) {
		return false, nil
	}
	return own.From == h.Tail.From && bytes.Equal(own.Sum, h.Tail.Sum), err
}

func (s *Shipper) tailOf(ctx context.Context, first, last uint64) (t tail, _ error) {
	for first <= last {
		entries, err := s.Member.Entries(ctx, first, last, objectBytes)
		if err != nil {
			return tail{}, err
		}
		t, first = t.after(entries), first+uint64(len(entries))
	}
	return t, nil
}

// begin creates the first object of a timeline. It has no entries.
func (s *Shipper) begin(ctx context.Context) error {
	links, err := s.findLinks(ctx)
	if err != nil {
		return err
	}
	m := s.moments.note(s.Member)
	h := header{Links: links, Timeline: stamp(m.Time) + "-" + s.Member.ClusterID().String(),
		Written: m.Time, First: m.Index + 1, Last: m.Index, Moments: []Moment{m}}
	for back := uint64(0); h.Tail.From == 0 && back < min(m.Index, tailSearch); back++ {
		if h.Tail, err = s.tailOf(ctx, m.Index-back, m.Index); errors.Is(err, wal.ErrGone) {
			break
		} else if err != nil {
			return err
		}
	}
	if err := s.create(ctx, &logObject{header: h}); err != nil {
		return err
	}
	s.Logger.Info("began a timeline of the archive", "timeline", s.Archive.URLOf(h.Timeline))
	return nil
}
