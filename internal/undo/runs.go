package undo

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

const (
	// runPause ends a run. It is longer than a step of a shell loop, and than the error of a time.
	runPause = 5 * time.Second
	// runGap takes its place for RunFinder.JoinUntimed. It counts revisions.
	runGap = 100

	maxRequestBytes = 16 << 20 // of the requests of one kind that a finder remembers
	requestOverhead = 224      // bytes of memory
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
	Owned     int64  // further keys of its requests, which belong to locks or instances
	Repeats   int64  // older requests for the same keys that RunFinder.Fold has left out
	// Root and ObjectKind are set if Key has an object of Kubernetes.
	Root       kube.Root
	ObjectKind string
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
	owned    int64 // see Run.Owned
	changes  int
	objectChange
}

// objectChange is what a request means in Kubernetes.
type objectChange struct {
	root       kube.Root
	objectKind string
	automatic  bool
	follows    int64 // the revision of the deletion that it continues
}

// RunFinder groups changes into runs. It skips what programs do with their leases: locks,
// elections, registrations and expiries. It also skips what Kubernetes does by itself.
type RunFinder struct {
	SeesPuts bool // Add gets all changes of the keys that an undo would select
	// JoinUntimed lets near revisions without times be one run, as a loop on an etcd makes them.
	// They may also be weeks apart, so the caller must present such a run as a guess.
	JoinUntimed bool
	// Fold makes room if there are more runs than the caller wants: of the repeated writes of one
	// key, only the newest stays.
	Fold bool
	// Author, if set, finds users that the changes lack. Runs asks it only about its result.
	Author func(revision int64, key string, deleted bool) string

	current  request
	requests [Creation + 1][]request
	bytes    [Creation + 1]int
	forgot   [Creation + 1]bool
	releases bool // programs delete keys with a lease that a plan would bring back
	objects  intent.Tracker
	skipped  request // the last revision that began with locks or instances
}

// Add takes the next change. For a lock or an instance, the result is Automatic, too.
func (f *RunFinder) Add(c Change) intent.Verdict {
	key := string(c.Kv.Key)
	v := f.objects.Add(intent.Change{Revision: c.Revision, Key: key, Deleted: c.Deleted,
		Before: c.Previous.GetValue(), After: c.Kv.Value})
	kind, version, born := Creation, c.Kv, int64(0)
	if c.Deleted || v.Deletion.Began > 0 {
		kind, version, born = Deletion, c.Previous, c.Previous.GetCreateRevision()
	} else if c.Kv.Version > 1 {
		kind, born = Overwrite, c.Previous.GetModRevision()
	}
	if roleOf(version) != "" {
		f.countOwned(c.Revision)
		return intent.Verdict{Automatic: true}
	}
	r := f.requestOf(c, version.GetLease())
	if r.changes == 1 || kind < r.kind {
		r.kind, r.key, r.keys, r.oldest = kind, key, 0, math.MaxInt64
		r.objectChange = objectChange{v.Root, v.Kind, v.Automatic, v.Deletion.Began}
	}
	if r.changes > 1 { // an API server writes one key at a time
		r.automatic, r.follows = false, 0
	}
	if kind == r.kind && (r.follows == 0 || v.Begins) {
		r.keys++
		r.oldest, r.newest = min(r.oldest, born), max(r.newest, c.Previous.GetModRevision())
	}
	return v
}

func (f *RunFinder) countOwned(revision int64) {
	switch revision {
	case f.current.revision:
		f.current.owned++
	case f.skipped.revision:
		f.skipped.owned++
	default:
		f.skipped = request{revision: revision, owned: 1}
	}
}

// requestOf counts a change in its request.
func (f *RunFinder) requestOf(c Change, lease int64) *request {
	r := &f.current
	if c.Revision != r.revision {
		f.finishRequest()
		*r = request{revision: c.Revision, before: r.revision, time: c.Time, user: c.User,
			lease: lease}
		if f.skipped.revision == c.Revision {
			r.owned = f.skipped.owned
		}
	}
	if lease != r.lease {
		r.lease = 0
	}
	r.changes++
	return r
}

func (r request) size() int { return len(r.key) + len(r.objectKind) + requestOverhead }

func (f *RunFinder) finishRequest() {
	r := f.current
	f.current.changes = 0
	if r.changes == 0 {
		return
	}
	if r.lease != 0 || r.automatic {
		f.releases = f.releases || r.kind == Deletion
		return
	}
	list := append(f.requests[r.kind], r)
	f.bytes[r.kind] += r.size()
	for f.bytes[r.kind] > maxRequestBytes {
		f.bytes[r.kind] -= list[0].size()
		list[0] = request{}
		list, f.forgot[r.kind] = list[1:], true
	}
	f.requests[r.kind] = list
}

// Runs returns up to n runs of a kind, the newest first. Call it after the last Add.
func (f *RunFinder) Runs(kind RunKind, n int) (runs []Run) {
	f.finishRequest()
	groups := f.group(f.requests[kind])
	if f.Fold && len(groups) > n {
		groups = foldRepeats(groups)
	}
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
	return r.user == g.requests[g.lead].user && r.oldest < g.requests[0].revision
}

// group returns the runs, the newest first. A request joins the largest run that accepts
// it, and the newest among equal ones.
func (f *RunFinder) group(requests []request) (groups []requestGroup) {
	var open []int                // indexes of groups
	ofDeletion := map[int64]int{} // by the revision with which it began
	for _, r := range requests {
		if i, found := ofDeletion[r.follows]; found {
			groups[i].requests, groups[i].keys = append(groups[i].requests, r), groups[i].keys+r.keys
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
		_, seen := newest[r.key]
		return !seen || r.keys > 1
	}
	for _, g := range groups {
		stays := slices.ContainsFunc(g.requests, isNew)
		for _, r := range g.requests {
			if !stays {
				kept[newest[r.key]].repeats++
			} else if r.keys == 1 && isNew(r) {
				newest[r.key] = len(kept)
			}
		}
		if stays {
			kept = append(kept, g)
		}
	}
	return kept
}

func (f *RunFinder) runOf(g requestGroup) Run {
	first, last := g.requests[0], g.last()
	all := f.requests[first.kind]
	run := Run{Kind: first.kind, First: first.revision, Last: last.revision, Began: first.time,
		Ended: last.time, User: last.user, Keys: g.keys, Requests: int64(len(g.requests)),
		Key: first.key, Cut: g.cut, Repeats: g.repeats, Root: first.root,
		ObjectKind: first.objectKind,
		Partial:    f.forgot[first.kind] && !f.apart(all[0], first),
		Alone: first.kind == Deletion && !f.releases &&
			all[len(all)-len(g.requests)].revision == first.revision}
	for i, r := range g.requests {
		from := r.revision
		if i > 0 && f.SeesPuts && r.before == run.Revisions.Last() {
			from = r.before + 1 // a plan ignores the revisions between, and the list stays short
		}
		run.Revisions.Add(from, r.revision)
		run.Newest, run.Owned = max(run.Newest, r.newest), run.Owned+r.owned
		run.Alone = run.Alone && r.newest < run.First && r.follows == 0
	}
	return run
}
