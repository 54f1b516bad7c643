package undo

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/wire"
)

// This file reads what the revisions of a plan have done to all keys that the user may read. A move
// deletes keys below one prefix and adds them below another one, and a plan may have only one side.

// These bound what a survey reads beyond the prefix.
const (
	maxOutsideChanges = 200_000
	maxOutsideBytes   = 128 << 20
)

var (
	errPastLast = errors.New("the search has passed its last revision")
	errTooMany  = errors.New("too many changes")
)

type survey struct {
	inside  Range
	covered Revisions // that the plan may take back
	origins *origins  // nil if the plan destroys no value
	outside []outsideChange

	earliest  int64 // the first revision that the source has given for a range with the prefix
	hasPrefix bool  // such a range was read to its end
	unchecked bool  // the search has failed, or is too long
	changes   int
	bytes     int
}

type outsideChange struct {
	revision int64
	key      string
	deleted  bool
}

// survey reads the changes once for each plan.
func (p *Plan) survey(ctx context.Context, withOrigins bool) *survey {
	if p.surveyed != nil {
		return p.surveyed
	}
	s := &survey{inside: p.choice.Range, covered: p.choice.Revisions}
	p.surveyed = s
	if withOrigins {
		s.origins = &origins{byValue: map[movedValue][]origin{}, marks: map[int64]*Mark{}}
		defer s.origins.sort()
	}
	if s.covered == nil {
		var err error
		s.covered, _, err = p.revisionsOf(ctx, func(string) bool { return true })
		s.unchecked = err != nil
	}
	if s.covered == nil {
		return s
	}
	own := Range{Prefix: p.choice.Prefix, Exact: p.choice.Exact}
	for _, r := range readableRanges(p.Readable) {
		isOwn := !r.Exact && !own.Exact && r.Prefix == own.Prefix
		if !isOwn && !s.isQuietBeside(ctx, p.WideSource, r) {
			s.read(ctx, p.WideSource, r)
		}
	}
	if withOrigins && !s.hasPrefix { // a pattern may hide one side
		s.read(ctx, p.WideSource, own)
	}
	return s
}

// quietSource is a Source that can look beside a prefix without a read of the prefix itself.
type quietSource interface {
	// IsQuietBeside is true only if it is known that no key below the prefix outer, except for
	// those below inner, has changed from the moment until the revision last.
	IsQuietBeside(ctx context.Context, outer, inner string, last int64) bool
}

// isQuietBeside saves the second read of a large change that has touched nothing else.
func (s *survey) isQuietBeside(ctx context.Context, source Source, r Range) bool {
	quiet, canTell := source.(quietSource)
	return canTell && !r.Exact && !s.inside.Exact && strings.HasPrefix(s.inside.Prefix, r.Prefix) &&
		quiet.IsQuietBeside(ctx, r.Prefix, s.inside.Prefix, s.covered.Last())
}

func (s *survey) read(ctx context.Context, source Source, r Range) {
	hasPrefix := !r.Exact && strings.HasPrefix(s.inside.Prefix, r.Prefix)
	err := source.Changes(ctx, r, func(c Change) error {
		if hasPrefix && s.earliest == 0 {
			s.earliest = c.Revision
		}
		return s.add(c)
	})
	switch {
	case err == nil, errors.Is(err, errPastLast), errors.Is(err, ErrIncomplete):
		s.hasPrefix = s.hasPrefix || hasPrefix
	case errors.Is(err, rpctypes.ErrPermissionDenied): // an etcd does not tell the permissions
	default:
		s.unchecked = true
	}
}

func (s *survey) add(c Change) error {
	key := string(c.Kv.Key)
	if c.Revision > s.covered.Last() {
		return errPastLast
	}
	isOwned := cmp.Or(roleOf(c.Kv), roleOf(c.Previous)) != "" // no undo would write it
	counts := s.covered.Has(c.Revision) && !isOwned && !c.changesNothing()
	if counts && s.origins != nil {
		s.origins.add(c)
	}
	if key == s.inside.Prefix || (!s.inside.Exact && strings.HasPrefix(key, s.inside.Prefix)) {
		return nil // the preview shows it, or the user's patterns leave it out
	}
	s.changes++
	s.bytes += len(key) + len(c.Kv.Value) + len(c.Previous.GetValue())
	if s.changes > maxOutsideChanges || s.bytes > maxOutsideBytes {
		return errTooMany
	}
	if counts {
		s.outside = append(s.outside, outsideChange{c.Revision, key, c.Deleted})
	}
	return nil
}

// revisionsOf returns the revisions of the plan that have changed some selected keys, each with
// the rest of its marked change. first is the earliest one without those.
func (p *Plan) revisionsOf(
	ctx context.Context, wanted func(key string) bool,
) (_ Revisions, first int64, _ error) {
	var found []int64
	marked := map[int64]Revisions{}
	err := p.source.Changes(ctx, p.choice.Range, func(c Change) error {
		chosen := p.choice.Revisions == nil || p.choice.Revisions.Has(c.Revision)
		if !chosen || !p.choice.has(c.Kv.Key) || !wanted(string(c.Kv.Key)) || c.changesNothing() {
			return nil
		}
		found = appendNew(found, c.Revision)
		if c.Mark != nil {
			marked[c.Mark.First] = c.Mark.Revisions
		}
		return nil
	})
	if errors.Is(err, ErrIncomplete) { // a backup may be all that is left
		err = nil
	}
	own := setOf(found)
	return bulk.Union(slices.AppendSeq([]Revisions{own}, maps.Values(marked))...), own.First(), err
}

func appendNew(revisions []int64, revision int64) []int64 {
	if n := len(revisions); n > 0 && revisions[n-1] == revision {
		return revisions
	}
	return append(revisions, revision)
}

// setOf takes revisions in any order, because a source may repeat changes.
func setOf(revisions []int64) (set Revisions) {
	slices.Sort(revisions)
	for _, revision := range revisions {
		set.Add(revision, revision)
	}
	return set
}

// readableRanges returns prefixes and single keys: a source cannot read other intervals.
func readableRanges(access *inspectpb.AccessAnswer) (ranges []Range) {
	if access == nil {
		return []Range{{}}
	}
	for _, i := range access.Readable {
		keys := wire.ParseRange(i.Key, i.RangeEnd)
		key, isSingle := keys.Single()
		switch {
		case keys.Contains("\x00") && keys.Contains("\xff\xff"):
			return []Range{{}}
		case isSingle:
			ranges = append(ranges, Range{Prefix: key, Exact: true})
		case keys == wire.Prefix(string(i.Key)):
			ranges = append(ranges, Range{Prefix: string(i.Key)})
		}
	}
	return ranges
}
