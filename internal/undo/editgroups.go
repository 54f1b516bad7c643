package undo

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// This file decides which requests are one edit. The history has no mark for that, so only their
// times, users, sizes and keys can tell. In doubt they stay apart: a user can undo two edits.

const (
	// editPause ends an edit. A member notes the time once a second, so two steps of a loop may
	// seem a second apart.
	editPause = 1500 * time.Millisecond

	largeKeys = 16        // a request with so many keys may be a part of a larger change
	fullBytes = 256 << 10 // a request with so many bytes may have had no room for the next key
)

// fullKeys are the keys in the first and in a full request of the console, and in one of a command.
var fullKeys = []int{16, 60, 128}

// shape is what an edit must know about the keys of a request.
type shape struct {
	counts     Counts
	bytes      int    // of the keys and their new values
	touched    int64  // the latest revision at which one of the keys was written before
	lastFolder string // the top folder of the last key
	tasks      int
	records    int  // keys in which a job or an instance has noted its state
	hasSetting bool // or a drain mark
	routine    bool // see RunFinder.isRoutine
}

// add takes a change whose key has a role.
func (s *shape) add(c Change, key string, role keylayout.Role) {
	s.bytes += len(key) + len(c.Kv.Value)
	s.touched = max(s.touched, c.Previous.GetModRevision())
	s.lastFolder = strings.Clone(topFolder(key))
	switch {
	case role == keylayout.RoleTask:
		s.tasks++
	case role == keylayout.RoleRecord, role == keylayout.RoleJob && !c.Deleted:
		s.records++
	case role == keylayout.RoleSetting, role == keylayout.RoleMark:
		s.hasSetting = true
	}
}

// topFolder returns "" for a key without a folder.
func topFolder(key string) string {
	folder, _, found := strings.Cut(strings.TrimPrefix(key, "/"), "/")
	if !found {
		return ""
	}
	return folder
}

func (r request) onlyDeletes() bool { return r.counts[Overwrite]+r.counts[Creation] == 0 }

func (r request) hasOneTask() bool { return r.changes == 1 && r.tasks == 1 }

// isTraffic reports whether a request only adds tasks, sets them aside, or keeps records.
func (r request) isTraffic() bool {
	return r.records == r.changes || (r.tasks+r.records == r.changes && !r.onlyDeletes())
}

// groupEdits takes requests in the order of their revisions. Each joins the newest edit that it
// continues.
func groupEdits(requests iter.Seq[request]) (groups []requestGroup) {
	var open []int // indexes of groups, the one with the newest request last
	for r := range requests {
		open = open[max(0, len(open)-maxOpenRuns):]
		for len(open) > 0 && pauses(groups[open[0]].last().time, r.time) {
			open = open[1:]
		}
		chosen := len(groups)
		for i, g := range slices.Backward(open) {
			if continues(groups[g].requests, &r) {
				chosen, open = g, slices.Delete(open, i, i+1)
				break
			}
		}
		if chosen == len(groups) {
			groups = append(groups, requestGroup{})
		}
		groups[chosen].requests, open = append(groups[chosen].requests, r), append(open, chosen)
	}
	return groups
}

// pauses is also true if a time is not known: the requests may be weeks apart.
func pauses(last, next time.Time) bool {
	return last.IsZero() || next.IsZero() || next.Sub(last).Abs() > editPause
}

// continues reports whether a request belongs to the edit that some requests have begun.
func continues(edit []request, r *request) bool {
	first, last := &edit[0], &edit[len(edit)-1]
	folder := topFolder(r.key)
	related := folder == last.lastFolder || folder == topFolder(last.key)
	isFull := last.bytes >= fullBytes || slices.Contains(fullKeys, last.changes) ||
		(len(edit) > 1 && last.changes >= largeKeys && last.changes == edit[len(edit)-2].changes)
	switch {
	case r.user != last.user, r.routine != last.routine, pauses(last.time, r.time):
		return false
	case !related && (!isFull || r.changes < largeKeys): // only a load goes through several folders
		return false
	case last.onlyDeletes(): // an apply deletes last, and a program deletes what it has just made
		return r.onlyDeletes() && r.oldest < first.revision
	case max(r.touched, r.reborn) >= first.revision: // a correction, or a counter
		return false
	case isFull: // its sender had more to write
		return true
	case first.changes >= largeKeys: // the size of a part may depend on its values
		return r.changes > 1
	}
	// A loop puts one key at a time. A small txn is a whole change: its sender has made it atomic.
	return first.changes == 1 && r.changes == 1 && !r.onlyDeletes()
}
