package undo

import (
	"cmp"
	"slices"
	"strings"
)

// This file groups the requests of a RunFinder into runs.

// splitByAuthor asks about each request only if a sample has several users: a question is a call
// to all members.
func (f *RunFinder) splitByAuthor(
	g requestGroup, regroup func([]request) []requestGroup,
) []requestGroup {
	author := func(r request) string { return f.Author(r.revision, r.key, r.kind == Deletion) }
	if f.Author == nil || g.last().user != "" || g.mark() != nil ||
		author(g.last()) == "" && (len(g.requests) == 1 || author(g.requests[0]) == "") {
		return []requestGroup{g}
	}
	user, mixed := author(g.last()), false
	for i := 0; i < len(g.requests)-1 && !mixed; i += 1 + len(g.requests)/authorSamples {
		mixed = author(g.requests[i]) != user
	}
	for i, r := range g.requests {
		if mixed {
			user = author(r)
		}
		g.requests[i].user = user
	}
	parts := regroup(g.requests)
	unknown := slices.ContainsFunc(g.requests, func(r request) bool { return r.user == "" })
	for i := range parts {
		parts[i].cut = unknown && len(parts) > 1
	}
	parts[0].repeats = g.repeats
	return parts
}

type requestGroup struct {
	requests []request
	keys     int64
	cut      bool // see Run.Cut
	repeats  int64
	lead     int // the index of the last request that has not followed from another
}

func (g requestGroup) last() request { return g.requests[len(g.requests)-1] }

// mark returns nil unless the group is one marked change.
func (g requestGroup) mark() *Mark {
	mark := g.last().mark // it knows the most revisions
	if mark == nil || slices.ContainsFunc(g.requests, func(r request) bool {
		return r.mark == nil || r.mark.First != mark.First
	}) {
		return nil
	}
	return mark
}

func (g requestGroup) isUnwanted() bool {
	return !slices.ContainsFunc(g.requests, func(r request) bool { return r.wanted })
}

// apart reports whether too much may lie between two requests of one run.
func (f *RunFinder) apart(last, r request) bool {
	if last.time.IsZero() || r.time.IsZero() {
		return !f.JoinUntimed || !last.time.Equal(r.time) || r.revision-last.revision > runGap
	}
	return r.time.Sub(last.time).Abs() > runPause
}

// accepts refuses a request that destroys only what is younger than the run. That is the work of a
// program, such as a counter or a queue, whose run would never end. It also refuses a second
// creation of a key, which would count twice.
func (g requestGroup) accepts(r request) bool {
	began := g.requests[0].revision
	again := r.kind == Creation && r.reborn >= began
	lead := g.requests[g.lead]
	sameSender := r.user == lead.user && (r.mark == nil) == (lead.mark == nil)
	return sameSender && r.oldest < began && !again
}

func (g *requestGroup) add(r request) { g.requests, g.keys = append(g.requests, r), g.keys+r.keys }

// ownChange returns the first revision of the change of a request that must not join a run: its
// sender has said where it belongs, or the undo of a run of deletions would do more than bring keys
// back.
func (r request) ownChange() (first int64, joinsNoRun bool) {
	if r.mark.standsAlone() {
		return r.mark.First, true
	}
	return r.revision, r.kind == Deletion && r.root == "" && !r.onlyDeletes()
}

// group returns the runs, the newest first. A request joins the largest run that accepts
// it, and the newest among equal ones.
func (f *RunFinder) group(requests []request) (groups []requestGroup) {
	var open []int                // indexes of groups
	ofDeletion := map[int64]int{} // by the revision with which it began
	ofChange := map[int64]int{}   // by its first revision
	for _, r := range requests {
		if change, joinsNoRun := r.ownChange(); joinsNoRun {
			if _, found := ofChange[change]; !found {
				ofChange[change], groups = len(groups), append(groups, requestGroup{})
			}
			groups[ofChange[change]].add(r)
			continue
		}
		if r.uninstall == r.revision {
			ofDeletion[r.uninstall] = len(groups)
			groups = append(groups, requestGroup{}) // it is never open to other requests
		}
		if i, found := ofDeletion[cmp.Or(r.uninstall, r.follows)]; found {
			groups[i].add(r)
			continue
		}
		open = slices.DeleteFunc(open, func(g int) bool {
			return f.apart(groups[g].requests[groups[g].lead], r)
		})
		i := -1
		for j, g := range open {
			if groups[g].accepts(r) && (i < 0 || groups[g].keys >= groups[open[i]].keys) {
				i = j
			}
		}
		if i < 0 {
			if len(open) == maxOpenRuns {
				smallest := slices.MinFunc(open, func(a, b int) int {
					return cmp.Compare(groups[a].keys, groups[b].keys)
				})
				open = slices.DeleteFunc(open, func(g int) bool { return g == smallest })
			}
			i, open = len(open), append(open, len(groups))
			groups = append(groups, requestGroup{})
		}
		g := &groups[open[i]]
		g.requests, g.keys, g.lead = append(g.requests, r), g.keys+r.keys, len(g.requests)
		if r.follows > 0 {
			ofDeletion[r.follows] = open[i]
		}
	}
	slices.SortFunc(groups, func(a, b requestGroup) int {
		return cmp.Compare(b.last().revision, a.last().revision)
	})
	return groups
}

// foldRepeats drops each run that only writes single keys which newer runs write, too.
func foldRepeats(groups []requestGroup) (kept []requestGroup) {
	newest := map[string]int{} // indexes of kept
	isNew := func(r request) bool {
		_, seen := newest[r.foldName()]
		return !seen || r.changes > 1
	}
	for _, g := range groups {
		stays := slices.ContainsFunc(g.requests, isNew)
		for _, r := range g.requests {
			if !stays {
				kept[newest[r.foldName()]].repeats++
			} else if r.keys == 1 && r.changes == 1 && isNew(r) {
				newest[r.foldName()] = len(kept)
			}
		}
		if stays {
			kept = append(kept, g)
		}
	}
	return kept
}

// foldName is the same for the requests that repeat each other. All tasks of a queue do.
func (r request) foldName() string {
	if r.hasOneTask() {
		return r.key[:strings.LastIndexByte(r.key, '/')+1]
	}
	return r.key
}

func (f *RunFinder) runOf(g requestGroup) Run {
	first, last := g.requests[0], g.last()
	all := f.requests[first.kind]
	run := Run{Kind: first.kind, First: first.revision, Last: last.revision, Began: first.time,
		Ended: last.time, User: last.user, Keys: g.keys, Requests: int64(len(g.requests)),
		Key: first.key, Cut: g.cut, Repeats: g.repeats, Root: first.root,
		ObjectKind: first.objectKind,
		Partial:    f.forgot[first.kind] && !f.apart(all[0], first)}
	for i, r := range g.requests {
		from := r.revision
		if i > 0 && f.SeesPuts && r.before == run.Revisions.Last() {
			from = r.before + 1 // a plan ignores the revisions between, and the list stays short
		}
		run.Revisions.Add(from, r.revision)
		run.Newest, run.Owned = max(run.Newest, r.newest), run.Owned+r.owned
	}
	if mark := g.mark(); mark != nil {
		run.Command, run.Revisions, run.Partial = mark.Command, mark.Revisions, mark.Partial()
	}
	run.name(g.requests)
	return run
}

// name fills in what tells people which mistake a run is.
func (run *Run) name(requests []request) {
	if first := requests[0]; first.uninstall > 0 {
		run.Release = first.helm.Release
	}
	run.Prefix = run.Key
	seen := map[string]bool{}
	for _, r := range requests {
		if !r.isSubject() {
			continue
		}
		run.Prefix = commonPrefix(run.Prefix, r.key[:r.shared])
		run.Batched = run.Batched || r.changes > 1
		if !seen[r.key] {
			seen[r.key] = true
			run.Subjects = append(run.Subjects, Subject{r.key, r.objectKind, r.revision, r.version})
		}
	}
	if run.Root == "" { // the status of an object raises its version, too
		slices.SortStableFunc(run.Subjects, func(a, b Subject) int {
			return cmp.Compare(a.version, b.version)
		})
	}
}
