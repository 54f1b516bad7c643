package undo

import (
	"cmp"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

const (
	// runPause ends a run. It is longer than a step of a shell loop, and than the error of a time.
	runPause = 5 * time.Second
	// runGap takes its place for RunFinder.JoinUntimed. It counts revisions.
	runGap = 100

	maxRequestBytes = 20 << 20 // of the requests of one kind that a finder remembers
	requestOverhead = 400      // bytes of memory
	maxOpenRuns     = 64       // that a request may join
	maxEnded        = 1 << 17  // deleted keys that a finder remembers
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

// Run is requests of one kind and one user, without a pause. It may be one mistake, but that is a
// guess, unless it is one request or has a Command.
type Run struct {
	Command   string // of the Mark, if all requests have the same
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
	// Subjects has a key of each request that has not followed from another one. The keys that are
	// written least often come first: a busy one is rarely the mistake.
	Subjects []Subject
	Prefix   string // that all keys of these requests share
	Batched  bool   // a request has several keys, so Subjects lacks some
	// Release is set for a helm uninstall. Key is then the record that Helm has marked.
	Release kube.Release
	// Partial is set if the finder has forgotten requests that may belong to the run.
	Partial bool
	// Cut is set if the run was parted from other requests although some users are not known, for
	// example because the member that has served them is down.
	Cut bool
}

// Subject is a key of a run.
type Subject struct {
	Key      string
	Kind     string // of its object, if that is readable
	Revision int64
	version  int64
}

// request is what one revision has done to keys that are no locks or instances.
type request struct {
	revision  int64
	before    int64 // the revision of the request before it, of any kind
	time      time.Time
	user      string
	kind      RunKind
	keys      int64
	key       string
	lease     int64 // if all keys have the same one
	oldest    int64 // the earliest revision of what it has destroyed: a key, or a value
	mark      *Mark
	reborn    int64 // the latest revision at which a key that it creates was created before
	freed     int64 // the revision that has deleted the last key that it creates, or 0
	created   int64 // the revision that has created the last key that it overwrites
	newest    int64 // the latest revision of a value that it has destroyed
	owned     int64 // see Run.Owned
	endsTask  bool  // a worker has finished a task, which is no mistake
	changes   int
	version   int64 // of key
	shared    int   // bytes of key with which all keys begin
	wanted    bool  // see RunFinder.Wants
	uninstall int64 // the revision of the mark, if it is a part of a helm uninstall
	objectChange
	shape
}

// objectChange is what a request means in Kubernetes.
type objectChange struct {
	root       kube.Root
	objectKind string
	automatic  bool
	follows    int64 // the revision of the deletion that it continues
	helm       intent.HelmRole
}

// RunFinder groups changes into runs. It skips what programs do with their leases: locks,
// elections, registrations and expiries. It also skips what Kubernetes does by itself, and writes
// that change nothing.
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
	// WasDeleted, if set, tells the deletion of a key from the end of its lease.
	WasDeleted func(revision int64, key string) bool
	// IsTask, if set, tells a task from a setting whose name has the same form.
	IsTask func(*client.KeyValue) bool
	// Wants, if set, selects the runs that have at least one such change. They stay whole.
	Wants func(key string, v intent.Verdict) bool

	current  request
	joined   bool // see finish
	requests [Creation + 1][]request
	bytes    [Creation + 1]int
	forgot   [Creation + 1]bool
	leased   []request // the newest deletions of settings that had one lease
	objects  intent.Tracker
	skipped  request         // the last revision that began with locks or instances
	ended    map[uint64]life // of the deleted keys, by a hash of the key
}

// life has the revisions that have created and deleted a key.
type life struct {
	created int64
	deleted int64
}

// Add takes the next change. For a lock, an instance, or a write that changes nothing, the result
// is Automatic, too.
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
		if r := &f.current; c.Deleted && r.revision == c.Revision && isClaimOf(r.key, c) {
			r.endsTask = r.kind == Deletion && r.changes == 1 // the order of a worker
		}
		f.countOwned(c.Revision)
		return intent.Verdict{Automatic: true}
	}
	if c.changesNothing() {
		v.Automatic = true
		return v
	}
	r := f.requestOf(c, version.GetLease())
	shared := key
	if r.changes > 1 {
		shared = commonPrefix(r.key[:r.shared], key)
	}
	if r.changes == 1 || kind < r.kind {
		r.kind, r.key, r.keys, r.oldest = kind, key, 0, math.MaxInt64
		r.objectChange = objectChange{v.Root, v.Kind, v.Automatic, v.Deletion.Began, v.Helm}
		r.version = version.GetVersion()
	}
	r.shared = len(shared)
	r.counts[kind]++
	role := layoutRoleOf(version)
	if role == keylayout.RoleTask && f.IsTask != nil && !f.IsTask(version) {
		role = keylayout.RoleSetting
	}
	r.add(c, role)
	r.wanted = r.wanted || f.Wants == nil || f.Wants(key, v)
	if r.changes > 1 { // an API server writes one key at a time
		r.automatic, r.follows, r.helm = false, 0, intent.HelmRole{}
	}
	if kind == r.kind && (r.follows == 0 || v.Begins) {
		r.keys++
		r.oldest, r.newest = min(r.oldest, born), max(r.newest, c.Previous.GetModRevision())
	}
	f.noteLife(r, c, kind)
	return v
}

// AddPut takes a put after the last Add, for a finder that has got only deletions. It reports
// whether one of them turns out to be a transaction that does more than delete.
func (f *RunFinder) AddPut(c Change) bool {
	f.finish()
	deletions := f.requests[Deletion]
	i, found := slices.BinarySearchFunc(deletions, c.Revision, func(r request, revision int64) int {
		return cmp.Compare(r.revision, revision)
	})
	if !found || c.Deleted || roleOf(c.Kv) != "" || c.changesNothing() {
		return false
	}
	deletions[i].counts[Overwrite]++
	return true
}

// FirstDeletion returns the revision of the oldest deletion that the finder has, or 0.
func (f *RunFinder) FirstDeletion() int64 {
	f.finish()
	if len(f.requests[Deletion]) == 0 {
		return 0
	}
	return f.requests[Deletion][0].revision
}

// noteLife finds the keys that are created for a second time.
func (f *RunFinder) noteLife(r *request, c Change, kind RunKind) {
	hash := fnv.New64a()
	_, _ = hash.Write(c.Kv.Key) // a hash returns no error
	switch key := hash.Sum64(); {
	case c.Deleted:
		if f.ended == nil || len(f.ended) == maxEnded {
			f.ended = map[uint64]life{}
		}
		f.ended[key] = life{c.Previous.GetCreateRevision(), c.Revision}
	case kind == Creation:
		r.reborn, r.freed = max(r.reborn, f.ended[key].created), f.ended[key].deleted
		delete(f.ended, key)
	default:
		r.created = c.Kv.CreateRevision
	}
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
			lease: lease, mark: c.Mark}
		if c.Mark != nil {
			r.user = cmp.Or(r.user, c.Mark.User)
		}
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

func (r request) size() int {
	release := r.helm.Release
	return len(r.key) + len(r.objectKind) + len(release.Namespace) + len(release.Name) +
		requestOverhead
}

// isSubject is false for a request that has only followed from another deletion.
func (r request) isSubject() bool { return r.follows == 0 || r.follows == r.revision }

func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// finish follows the last Add.
func (f *RunFinder) finish() {
	f.finishRequest()
	if !f.joined {
		f.requests, f.joined = joinUninstalls(f.requests), true
	}
}

// wantedGroups returns the runs of a kind, the newest first.
func (f *RunFinder) wantedGroups(kind RunKind) []requestGroup {
	f.finish()
	return slices.DeleteFunc(f.group(f.requests[kind]), requestGroup.isUnwanted)
}

func (f *RunFinder) finishRequest() {
	r := f.current
	f.current.changes = 0
	if r.changes == 0 {
		return
	}
	if r.lease != 0 && r.onlyDeletes() && r.hasSetting && r.root == "" && r.wanted {
		f.leased = append(f.leased[max(0, len(f.leased)+1-maxLeasedQuestions):], r)
	}
	if r.lease != 0 || r.automatic || r.endsTask {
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
	groups := f.wantedGroups(kind)
	if f.Fold && len(groups) > n {
		groups = foldRepeats(groups)
	}
	for _, group := range groups[:min(n, len(groups))] {
		for _, part := range f.splitByAuthor(group, f.group) {
			runs = append(runs, f.runOf(part))
		}
	}
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(b.Last, a.Last) })
	return runs[:min(n, len(runs))]
}

// LastOverwrite returns the newest request that overwrites keys, with the rest of its change.
// Unlike a run, it has no write of somebody else.
func (f *RunFinder) LastOverwrite() (_ Run, found bool) {
	groups := f.wantedGroups(Overwrite)
	if len(groups) == 0 {
		return Run{}, false
	}
	g := groups[0]
	if g.mark() == nil {
		g = requestGroup{}
		g.add(groups[0].last())
	}
	return f.runOf(f.splitByAuthor(g, f.group)[0]), true
}

// Largest returns the run of a kind with the most keys, and the newest among equal ones.
func (f *RunFinder) Largest(kind RunKind) (_ Run, ok bool) {
	groups := f.wantedGroups(kind)
	if len(groups) == 0 {
		return Run{}, false
	}
	byKeys := func(a, b requestGroup) int { return cmp.Compare(a.keys, b.keys) }
	parts := f.splitByAuthor(slices.MaxFunc(groups, byKeys), f.group)
	return f.runOf(slices.MaxFunc(parts, byKeys)), true
}
