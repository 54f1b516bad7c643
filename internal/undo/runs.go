package undo

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// runPause ends a run. It is longer than a step of a shell loop, and than the error of a time.
	runPause = 5 * time.Second
	// runGap takes its place for RunFinder.JoinUntimed. It counts revisions.
	runGap = 100

	maxRequestBytes = 16 << 20 // of the requests of one kind that a finder remembers
	requestOverhead = 160      // bytes of memory
	maxOpenRuns     = 64       // that a request may join
	authorSamples   = 200      // requests of a long run that must agree on its user
)

// RunKind is what the requests of a run do. A txn of several kinds has the first of them.
type RunKind int

// These are the kinds.
const (
	Deletion RunKind = iota
	Overwrite
	Creation
)

// Run is requests of one kind and one user, without a pause. It may be one mistake.
type Run struct {
	Kind      RunKind
	First     int64
	Last      int64
	Revisions Revisions
	Began     time.Time // zero if it is not known
	Ended     time.Time
	User      string
	Keys      int64
	Requests  int64
	Key       string // one of them
	Newest    int64  // the latest revision of a value that the run has destroyed
	// Alone is set for a Deletion if an undo to the revision before it brings back just what the
	// run has deleted.
	Alone bool
	// Partial is set if the finder has forgotten requests that may belong to the run.
	Partial bool
	// Cut is set if the run was parted from other requests although some users are not known, for
	// example because the member that has served them is down.
	Cut bool
}

// request is what one revision has done to keys that are no locks or instances.
type request struct {
	revision int64
	before   int64 // the revision of the request before it, of any kind
	time     time.Time
	user     string
	kind     RunKind
	keys     int64
	key      string
	lease    int64 // if all keys have the same one
	oldest   int64 // the earliest revision of what it has destroyed: a key, or a value
	newest   int64 // the latest revision of a value that it has destroyed
}

// RunFinder groups changes into runs. It skips what programs do with their leases: locks,
// elections, registrations and expiries.
type RunFinder struct {
	SeesPuts bool // Add gets all changes of the keys that an undo would select
	// JoinUntimed lets near revisions without times be one run, as a loop on an etcd makes them.
	// They may also be weeks apart, so the caller must present such a run as a guess.
	JoinUntimed bool
	// Author, if set, finds users that the changes lack. Runs asks it only about its result.
	Author func(revision int64, key string, deleted bool) string

	current  request
	requests [Creation + 1][]request
	bytes    [Creation + 1]int
	forgot   [Creation + 1]bool
	releases bool // programs delete keys with a lease that a plan would bring back
}

// Add takes the next change, and reports whether it may be a part of a mistake.
func (f *RunFinder) Add(c Change) bool {
	kind, version, born := Creation, c.Kv, int64(0)
	if c.Deleted {
		kind, version, born = Deletion, c.Previous, c.Previous.GetCreateRevision()
	} else if c.Kv.Version > 1 {
		kind, born = Overwrite, c.Previous.GetModRevision()
	}
	if roleOf(version) != "" {
		return false
	}
	r := &f.current
	if c.Revision != r.revision {
		f.finishRequest()
		*r = request{revision: c.Revision, before: r.revision, time: c.Time, user: c.User,
			lease: version.GetLease()}
	}
	if r.keys == 0 || kind < r.kind {
		r.kind, r.key, r.keys, r.oldest = kind, string(c.Kv.Key), 0, math.MaxInt64
	}
	if version.GetLease() != r.lease {
		r.lease = 0
	}
	if kind == r.kind {
		r.keys++
		r.oldest, r.newest = min(r.oldest, born), max(r.newest, c.Previous.GetModRevision())
	}
	return true
}

func (f *RunFinder) finishRequest() {
	r := f.current
	f.current.keys = 0
	if r.keys == 0 {
		return
	}
	if r.lease != 0 {
		f.releases = f.releases || r.kind == Deletion
		return
	}
	list := append(f.requests[r.kind], r)
	f.bytes[r.kind] += len(r.key) + requestOverhead
	for f.bytes[r.kind] > maxRequestBytes {
		f.bytes[r.kind] -= len(list[0].key) + requestOverhead
		list[0] = request{}
		list, f.forgot[r.kind] = list[1:], true
	}
	f.requests[r.kind] = list
}

// Runs returns up to n runs of a kind, the newest first. Call it after the last Add.
func (f *RunFinder) Runs(kind RunKind, n int) (runs []Run) {
	f.finishRequest()
	groups := f.group(f.requests[kind])
	for _, group := range groups[:min(n, len(groups))] {
		for _, part := range f.splitByAuthor(group) {
			runs = append(runs, f.runOf(part))
		}
	}
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(b.Last, a.Last) })
	return runs[:min(n, len(runs))]
}

// Largest returns the run of a kind with the most keys, and the newest among equal ones.
func (f *RunFinder) Largest(kind RunKind) (_ Run, ok bool) {
	f.finishRequest()
	groups := f.group(f.requests[kind])
	if groups == nil {
		return Run{}, false
	}
	byKeys := func(a, b requestGroup) int { return cmp.Compare(a.keys, b.keys) }
	return f.runOf(slices.MaxFunc(f.splitByAuthor(slices.MaxFunc(groups, byKeys)), byKeys)), true
}

// splitByAuthor asks about each request only if a sample has several users: a question is a call
// to all members.
func (f *RunFinder) splitByAuthor(g requestGroup) []requestGroup {
	author := func(r request) string { return f.Author(r.revision, r.key, r.kind == Deletion) }
	if f.Author == nil || g.last().user != "" ||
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
	parts := f.group(g.requests)
	unknown := slices.ContainsFunc(g.requests, func(r request) bool { return r.user == "" })
	for i := range parts {
		parts[i].cut = unknown && len(parts) > 1
	}
	return parts
}

type requestGroup struct {
	requests []request
	keys     int64
	cut      bool // see Run.Cut
}

func (g requestGroup) last() request { return g.requests[len(g.requests)-1] }

// apart reports whether too much may lie between two requests of one run.
func (f *RunFinder) apart(last, r request) bool {
	if last.time.IsZero() || r.time.IsZero() {
		return !f.JoinUntimed || !last.time.Equal(r.time) || r.revision-last.revision > runGap
	}
	return r.time.Sub(last.time).Abs() > runPause
}

// accepts refuses a request that destroys only what is younger than the run. That is the work of a
// program, such as a counter or a queue, whose run would never end.
func (g requestGroup) accepts(r request) bool {
	return r.user == g.last().user && r.oldest < g.requests[0].revision
}

// group returns the runs, the newest first. A request joins the largest run that accepts
// it, and the newest among equal ones.
func (f *RunFinder) group(requests []request) (groups []requestGroup) {
	var open []int // indexes of groups
	for _, r := range requests {
		open = slices.DeleteFunc(open, func(g int) bool { return f.apart(groups[g].last(), r) })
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
		g.requests, g.keys = append(g.requests, r), g.keys+r.keys
	}
	slices.SortFunc(groups, func(a, b requestGroup) int {
		return cmp.Compare(b.last().revision, a.last().revision)
	})
	return groups
}

func (f *RunFinder) runOf(g requestGroup) Run {
	first, last := g.requests[0], g.last()
	all := f.requests[first.kind]
	run := Run{Kind: first.kind, First: first.revision, Last: last.revision, Began: first.time,
		Ended: last.time, User: last.user, Keys: g.keys, Requests: int64(len(g.requests)),
		Key: first.key, Cut: g.cut,
		Partial: f.forgot[first.kind] && !f.apart(all[0], first),
		Alone: first.kind == Deletion && !f.releases &&
			all[len(all)-len(g.requests)].revision == first.revision}
	for i, r := range g.requests {
		from := r.revision
		if i > 0 && f.SeesPuts && r.before == run.Revisions.Last() {
			from = r.before + 1 // a plan ignores the revisions between, and the list stays short
		}
		run.Revisions.Add(from, r.revision)
		run.Newest = max(run.Newest, r.newest)
		run.Alone = run.Alone && r.newest < run.First
	}
	return run
}
