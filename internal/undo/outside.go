package undo

import (
	"context"
	"strings"
)

// maxWritten bounds the keys of a plan that are remembered. Beyond it, each change counts.
const maxWritten = 10_000

// Outside is what the revisions that a plan takes back have done beyond its prefix.
type Outside struct {
	Keys      int64
	Deleted   int64     // among the keys
	Example   string    // a deleted key, if there is one
	Folder    string    // that has all the keys
	Revisions Revisions // that have changed them
	Unchecked bool      // the search has not come to its end, so there may be more
}

// Outside searches among the keys that the user may read. Call it after Compare.
func (p *Plan) Outside(ctx context.Context) Outside {
	// An API server of Kubernetes writes one key at a time, and its objects have their own checks.
	if p.Writes.Count+int64(len(p.holders.byKey)) == 0 || p.choice.Prefix == "" ||
		len(p.reviews) > 0 {
		return Outside{}
	}
	undone, first, err := p.revisionsOf(ctx, func(key string) bool {
		return len(p.written) == maxWritten || p.written[key] || p.holders.byKey[key] != nil
	})
	if err != nil || undone == nil {
		return Outside{Unchecked: err != nil}
	}
	s := p.survey(ctx, false)
	// An archive gives its parts in another order, so the search may have ended too early.
	beganLate := s.hasPrefix && (s.earliest == 0 || s.earliest > first)
	found, seen := Outside{Unchecked: s.unchecked || beganLate}, map[string]bool{}
	var revisions []int64
	for _, c := range s.outside {
		if !undone.Has(c.revision) {
			continue
		}
		revisions = appendNew(revisions, c.revision)
		if !seen[c.key] {
			seen[c.key] = true
			found.count(c.key, c.deleted)
		}
	}
	found.Revisions = setOf(revisions)
	return found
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
