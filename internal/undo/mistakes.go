package undo

import (
	"cmp"
	"crypto/sha256"
	"math"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// maxFates bounds the deleted objects of which a MistakeFinder knows whether they are back.
const maxFates = 100_000

// Mistake is what one command takes back: a run of Kubernetes, or its part in one namespace.
type Mistake struct {
	Run
	Objects   []kube.Key // for the command; the others come back with them
	Recreated bool       // another object has taken the name of one
}

// fate is what has become of a deleted object.
type fate struct {
	identity  [sha256.Size]byte
	deletedAt int64
	backAt    int64 // the revision of its last return
	recreated bool
}

// MistakeFinder finds the deletions and overwrites that people have made in Kubernetes.
type MistakeFinder struct {
	root      kube.Root
	namespace string
	runs      RunFinder
	clock     time.Time
	fates     map[string]*fate
}

// NewMistakeFinder looks in one namespace, or in all if that is empty.
func NewMistakeFinder(root kube.Root, namespace string) *MistakeFinder {
	wants := func(key string, _ intent.Verdict) bool {
		return namespace == "" || root.Parse(key).In(namespace)
	}
	return &MistakeFinder{root: root, namespace: namespace, fates: map[string]*fate{},
		runs: RunFinder{JoinUntimed: true, Wants: wants}}
}

// Add takes the next change of any key below the root.
func (f *MistakeFinder) Add(c Change) {
	key := string(c.Kv.Key)
	k := f.root.Parse(key)
	if k == kube.ManagerLease { // an etcd knows no times, but this is renewed every two seconds
		f.setClock(kube.Decode(c.Kv.Value).Renewed(), c.Revision)
	}
	if k.Folder == "" || k.IsNoise() {
		return
	}
	c.Time = cmp.Or(c.Time, f.clock)

	_, isRecord := kube.RecordOf(k)
	v, known := f.runs.Add(c), f.fates[key]
	switch {
	case v.Begins && (known != nil || (!v.Automatic && len(f.fates) < maxFates)):
		f.fates[key] = &fate{identity: identityOf(c.Previous.GetValue()), deletedAt: c.Revision,
			backAt: cmp.Or(known, &fate{}).backAt}
	case known == nil || c.Deleted || v.Deletion.Began > 0:
	case known.backAt > known.deletedAt:
	case isRecord || identityOf(c.Kv.Value) == known.identity: // a record returns without its mark
		known.backAt, known.recreated = c.Revision, false
	default:
		known.recreated = true
	}
}

// setClock also gives the first time to the requests just before it. Otherwise it would part them
// from the rest of their run.
func (f *MistakeFinder) setClock(now time.Time, revision int64) {
	if f.clock.IsZero() && !now.IsZero() {
		f.runs.finishRequest()
		for _, list := range f.runs.requests {
			for i := len(list) - 1; i >= 0 && revision-list[i].revision <= runGap; i-- {
				list[i].time = cmp.Or(list[i].time, now)
			}
		}
	}
	f.clock = now
}

// identityOf hashes the UID. An undo brings an encrypted object back with the same bytes.
func identityOf(value []byte) [sha256.Size]byte {
	if uid := kube.Decode(value).UID; uid != "" {
		value = []byte(uid)
	}
	return sha256.Sum256(value)
}

// Uninstalls returns those of Helm that have marked a record, the newest first.
func (f *MistakeFinder) Uninstalls(record kube.Key) []Run {
	return slices.DeleteFunc(f.runs.Runs(Deletion, math.MaxInt), func(run Run) bool {
		return run.Release.Name == "" || run.Key != f.root.Of(record)
	})
}

// Mistakes returns them in the order of their starts, without the deletions that are undone.
func (f *MistakeFinder) Mistakes() (all []Mistake) {
	for _, kind := range []RunKind{Deletion, Overwrite} {
		for _, run := range f.runs.Runs(kind, math.MaxInt) {
			all = append(all, f.mistakesOf(run)...)
		}
	}
	slices.SortStableFunc(all, func(a, b Mistake) int { return cmp.Compare(a.First, b.First) })
	return all
}

func (f *MistakeFinder) mistakesOf(run Run) (all []Mistake) {
	var objects []kube.Key
	recreated := map[kube.Key]bool{}
	for _, s := range run.Subjects {
		k, known := f.root.Parse(s.Key), cmp.Or(f.fates[s.Key], &fate{})
		_, isRecord := kube.RecordOf(k)
		switch {
		case isRecord && run.Release.Name != "" && known.deletedAt == 0: // Helm has kept it
		case run.Kind == Deletion && known.backAt > s.Revision && !run.Batched:
		default:
			objects = append(objects, k)
			recreated[k] = known.recreated && s.Revision <= known.deletedAt
		}
	}
	isRecreated := func(k kube.Key) bool { return recreated[k] }

	if objects != nil && (run.Release.Name != "" || run.Batched) {
		return []Mistake{{run, []kube.Key{f.root.Parse(run.Key)},
			slices.ContainsFunc(objects, isRecreated)}}
	}
	objects = slices.DeleteFunc(objects, func(k kube.Key) bool {
		return f.namespace != "" && !k.In(f.namespace) && (k.Namespace != "" || k.IsNamespace())
	})
	for _, part := range ByNamespace(objects) {
		all = append(all, Mistake{run, part, slices.ContainsFunc(part, isRecreated)})
	}
	return all
}

// ByNamespace divides objects among commands. The first one also gets those without a namespace.
func ByNamespace(objects []kube.Key) (parts [][]kube.Key) {
	indexes := map[string]int{}
	for _, k := range objects {
		if _, known := indexes[k.Namespace]; !known && k.Namespace != "" {
			indexes[k.Namespace] = len(indexes)
		}
		i := indexes[k.Namespace]
		if i == len(parts) {
			parts = append(parts, nil)
		}
		parts[i] = append(parts[i], k)
	}
	return parts
}
