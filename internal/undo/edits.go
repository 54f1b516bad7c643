package undo

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"
)

// This file lists the edits of a RunFinder.

const (
	// deletionPause ends an edit of unmarked deletions. A member notes the time once a second, so
	// two steps of a loop may seem a second apart.
	deletionPause = 1500 * time.Millisecond

	maxParts = 10 // that an edit names
	// Only the members know whether a key with a lease has expired, and each question goes to all.
	maxLeasedQuestions = 50
	maxLeasedEdits     = 3
)

// AnotherUser stands for a user whose name the caller may not see.
const AnotherUser = "\x00"

// Counts has the number of keys for each RunKind.
type Counts [Creation + 1]int64

// Edit is one change: the requests that their sender has marked as one, or else a single request.
// Only unmarked deletions are joined by a guess, because their undo just brings keys back.
type Edit struct {
	Run
	Counts Counts
	Parts  []Part // the newest requests of joined deletions, the newest first
	// Leased marks the deletion of keys of one lease. Their owner may have let them go.
	Leased bool
	// Open marks a deletion whose keys are still missing in part, and after which only puts of its
	// other keys have come, one at a time. That is the work of programs that have gone on.
	Open bool
}

// Part is one request of an Edit.
type Part struct {
	Revision int64
	Prefix   string // that all its keys share
	Counts   Counts
}

// OnlyDeletes reports whether an undo of the edit would only bring keys back.
func (e Edit) OnlyDeletes() bool { return e.Counts[Deletion] == e.Keys }

// MainKind returns the first kind that the edit has.
func (e Edit) MainKind() RunKind {
	return RunKind(max(0, slices.IndexFunc(e.Counts[:], func(keys int64) bool { return keys > 0 })))
}

// Offered returns the edit that an undo takes if the user has chosen none: the newest, unless a
// deletion is Open. Programs release keys with a lease all the time, so such a deletion counts only
// if there is nothing else.
func Offered(edits []Edit) (_ Edit, found bool) {
	if len(edits) == 0 {
		return Edit{}, false
	}
	if i := slices.IndexFunc(edits, func(e Edit) bool { return e.Open }); i >= 0 {
		return edits[i], true
	}
	return edits[max(0, slices.IndexFunc(edits, func(e Edit) bool { return !e.Leased }))], true
}

// Edits returns the newest edits first. Each kind has room for n, so that many new keys hide no
// deletion. The marked changes have their own room, so that no program's writes hide them.
// Call it after the last Add.
func (f *RunFinder) Edits(n int) (edits []Edit) {
	f.finish()
	type room struct {
		kind   RunKind
		marked bool
	}
	rooms := map[room][]requestGroup{{Deletion, false}: f.group(f.objectDeletions())}
	for _, g := range groupEdits(f.plainRequests()) {
		in := room{Creation, g.last().mark.standsAlone()}
		for _, r := range g.requests {
			in.kind = min(in.kind, r.kind)
		}
		rooms[in] = append(rooms[in], g)
	}
	for _, groups := range rooms {
		groups = slices.DeleteFunc(groups, requestGroup.isUnwanted)
		slices.SortFunc(groups, func(a, b requestGroup) int {
			return cmp.Compare(b.end(), a.end())
		})
		if f.Fold && len(groups) > n {
			groups = foldRepeats(groups)
		}
		for _, g := range groups[:min(n, len(groups))] {
			for _, part := range f.splitByAuthor(g, f.regroupEdit) {
				edits = append(edits, f.editOf(part))
			}
		}
	}
	edits = append(edits, f.leasedEdits()...)
	end := func(e Edit) int64 { return endOf(e.Root != "", e.First, e.Last) }
	slices.SortFunc(edits, func(a, b Edit) int { return cmp.Compare(end(b), end(a)) })
	i := slices.IndexFunc(edits, func(e Edit) bool {
		return e.Root != "" || (!e.Leased && e.OnlyDeletes())
	})
	if i >= 0 && edits[i].Root == "" {
		edits[i].Open = f.isOpen(edits[i])
	}
	return edits
}

// isOpen takes a deletion. See Edit.Open.
func (f *RunFinder) isOpen(e Edit) bool {
	missing := e.Keys
	for r := range f.plainRequests() {
		switch {
		case r.revision <= e.Last, r.root != "":
		case r.changes > 1, r.mark != nil:
			return false
		case r.kind == Creation && e.Revisions.Has(r.freed):
			missing--
		case r.kind != Overwrite || r.created < e.First:
			return false
		}
	}
	return missing > 0
}

// endOf returns the revision at which a user has finished an edit. Kubernetes may go on with a
// deletion long after that.
func endOf(isObject bool, first, last int64) int64 {
	if isObject {
		return first
	}
	return last
}

func (g requestGroup) end() int64 {
	return endOf(g.requests[0].root != "", g.requests[0].revision, g.last().revision)
}

// deletesObject reports whether a request is a step in the deletion of an object of Kubernetes.
// Their edits are runs: kubectl sends a request for each object, and may wait between them.
func (r request) deletesObject() bool { return r.root != "" && r.kind == Deletion && r.mark == nil }

func (f *RunFinder) objectDeletions() []request {
	return slices.DeleteFunc(slices.Clone(f.requests[Deletion]), func(r request) bool {
		return !r.deletesObject()
	})
}

// groupEdits takes requests in the order of their revisions.
func groupEdits(requests iter.Seq[request]) (groups []requestGroup) {
	marked := map[int64]int{}      // indexes of groups, by the first revision of the change
	deletions := map[deleter]int{} // the newest group of each
	for r := range requests {
		i, found := 0, false
		switch {
		case r.mark != nil:
			if i, found = marked[r.mark.First]; !found {
				marked[r.mark.First] = len(groups)
			}
		case r.onlyDeletes() && r.root == "":
			by := deleter{r.user, topFolder(r.key), r.hasOneTask()}
			i, found = deletions[by]
			if found = found && groups[i].goesOnWith(r); !found {
				deletions[by] = len(groups)
			}
		}
		if !found {
			i, groups = len(groups), append(groups, requestGroup{})
		}
		groups[i].requests = append(groups[i].requests, r)
	}
	return groups
}

// deleter is what the requests of a loop have in common.
type deleter struct {
	user   string
	folder string
	ofTask bool
}

// topFolder returns "" for a key without a folder.
func topFolder(key string) string {
	folder, _, found := strings.Cut(strings.TrimPrefix(key, "/"), "/")
	if !found {
		return ""
	}
	return folder
}

// goesOnWith reports whether a deletion may be the next step of a loop. Without times, the two may
// be weeks apart. A request that deletes only what is younger than the loop is a program's.
func (g requestGroup) goesOnWith(r request) bool {
	last := g.last().time
	return !last.IsZero() && !r.time.IsZero() && r.time.Sub(last).Abs() <= deletionPause &&
		r.oldest < g.requests[0].revision
}

func (f *RunFinder) regroupEdit(requests []request) []requestGroup {
	if requests[0].deletesObject() {
		return f.group(requests)
	}
	return groupEdits(slices.Values(requests))
}

// plainRequests yields all other requests that people may have made, the oldest first.
func (f *RunFinder) plainRequests() iter.Seq[request] {
	return func(yield func(request) bool) {
		for rest := f.requests; ; {
			var next *[]request
			for kind, list := range rest {
				if len(list) > 0 && (next == nil || list[0].revision < (*next)[0].revision) {
					next = &rest[kind]
				}
			}
			if next == nil {
				return
			}
			r := (*next)[0]
			*next = (*next)[1:]
			if !r.deletesObject() && !r.isTraffic() && !yield(r) {
				return
			}
		}
	}
}

// leasedEdits returns the newest deletions of keys with a lease that were no end of that lease.
func (f *RunFinder) leasedEdits() (edits []Edit) {
	for _, r := range slices.Backward(f.leased) {
		if f.WasDeleted == nil || len(edits) == maxLeasedEdits {
			break
		}
		if f.WasDeleted(r.revision, r.key) {
			e := f.editOf(f.splitByAuthor(requestGroup{requests: []request{r}}, f.regroupEdit)[0])
			e.Leased, e.Partial = true, false
			edits = append(edits, e)
		}
	}
	return edits
}

func (f *RunFinder) editOf(g requestGroup) Edit {
	e := Edit{Run: f.runOf(g)}
	e.Keys = 0
	for _, r := range slices.Backward(g.requests) {
		if r.changes == 1 { // joinUninstalls may have changed its kind
			r.counts = Counts{}
			r.counts[r.kind] = r.keys
		}
		for kind, keys := range r.counts {
			e.Counts[kind] += keys
			e.Keys += keys
		}
		if len(e.Parts) < maxParts && e.Command == "" {
			e.Parts = append(e.Parts, Part{r.revision, r.key[:r.shared], r.counts})
		}
	}
	return e
}
