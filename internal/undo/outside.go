package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/wire"
)

// This file finds the other side of a change that a plan takes back. A move deletes keys below one
// prefix and adds them below another one: to undo only the second half loses them.

const (
	// maxWritten bounds the keys of a plan that are remembered. Beyond it, each change counts.
	maxWritten = 10_000
	// The search reads the changes of all keys. These bound what it reads beyond the prefix.
	maxOutsideChanges = 200_000
	maxOutsideBytes   = 128 << 20
)

// Outside is what the revisions that a plan takes back have done beyond its prefix.
type Outside struct {
	Keys      int64
	Deleted   int64     // among the keys
	Example   string    // a deleted key, if there is one
	Folder    string    // that has all the keys
	Revisions Revisions // that have changed them
	Unchecked bool      // the search has not come to its end, so there may be more
}

var (
	errPastLast = errors.New("the search has passed its last revision")
	errTooMany  = errors.New("too many changes")
)

// Outside searches among the keys that the user may read. access is nil if the server does not tell
// which those are. Call it after Compare.
func (p *Plan) Outside(ctx context.Context, access *inspectpb.AccessAnswer) Outside {
	// An API server of Kubernetes writes one key at a time, and its objects have their own checks.
	if p.Writes.Count == 0 || p.choice.Prefix == "" || len(p.reviews) > 0 {
		return Outside{}
	}
	undone, err := p.undoneRevisions(ctx)
	if err != nil && !errors.Is(err, ErrIncomplete) { // a backup may be all that is left
		return Outside{Unchecked: true}
	}
	if undone == nil {
		return Outside{}
	}

	search := outsideSearch{inside: p.choice.Range, undone: undone, keys: map[string]bool{}}
	for _, r := range readableRanges(access) {
		if !r.Exact && r.Prefix == p.choice.Prefix && !p.choice.Exact {
			continue // it has nothing else
		}
		switch err := p.source.Changes(ctx, r, search.add); {
		case err == nil, errors.Is(err, errPastLast), errors.Is(err, ErrIncomplete):
			// An archive gives its parts in another order, so the search may have ended too early.
			hasPlan := !r.Exact && strings.HasPrefix(p.choice.Prefix, r.Prefix)
			search.found.Unchecked = search.found.Unchecked || (hasPlan && !search.sawFirst)
		case errors.Is(err, rpctypes.ErrPermissionDenied): // an etcd does not tell the permissions
		default:
			search.found.Unchecked = true
		}
	}
	search.found.Revisions = setOf(search.revisions)
	return search.found
}

// undoneRevisions returns those that have changed a key which the plan writes.
func (p *Plan) undoneRevisions(ctx context.Context) (Revisions, error) {
	var undone []int64
	err := p.source.Changes(ctx, p.choice.Range, func(c Change) error {
		chosen := p.choice.Revisions == nil || p.choice.Revisions.Has(c.Revision)
		written := len(p.written) == maxWritten || p.written[string(c.Kv.Key)]
		if chosen && written && !c.changesNothing() {
			undone = appendNew(undone, c.Revision)
		}
		return nil
	})
	return setOf(undone), err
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

type outsideSearch struct {
	inside    Range
	undone    Revisions
	sawFirst  bool // of the undone revisions
	changes   int
	bytes     int
	keys      map[string]bool
	revisions []int64
	found     Outside
}

func (s *outsideSearch) add(c Change) error {
	key := string(c.Kv.Key)
	s.sawFirst = s.sawFirst || c.Revision == s.undone.First()
	switch {
	case c.Revision > s.undone.Last():
		return errPastLast
	case key == s.inside.Prefix, !s.inside.Exact && strings.HasPrefix(key, s.inside.Prefix):
		return nil // the preview shows it, or the user's patterns leave it out
	}
	s.changes++
	s.bytes += len(key) + len(c.Kv.Value) + len(c.Previous.GetValue())
	if s.changes > maxOutsideChanges || s.bytes > maxOutsideBytes {
		return errTooMany
	}
	isOwned := cmp.Or(roleOf(c.Kv), roleOf(c.Previous)) != "" // no undo would write it
	if !s.undone.Has(c.Revision) || isOwned || c.changesNothing() {
		return nil
	}
	s.revisions = appendNew(s.revisions, c.Revision)
	if !s.keys[key] {
		s.keys[key] = true
		s.found.count(key, c.Deleted)
	}
	return nil
}

// FolderWith returns the folder that has the keys outside, and also a key or a prefix.
func (o *Outside) FolderWith(key string) string {
	shared := commonPrefix(o.Folder, key)
	return shared[:strings.LastIndexByte(shared, '/')+1]
}

func (o *Outside) count(key string, deleted bool) {
	if o.Keys == 0 {
		o.Folder = key
	}
	if o.Keys == 0 || (deleted && o.Deleted == 0) {
		o.Example = key
	}
	o.Folder = o.FolderWith(key)
	o.Keys++
	if deleted {
		o.Deleted++
	}
}
