package undo

import (
	"cmp"
	"slices"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// Helm first marks the newest record of a release. It then deletes the objects, and at last the
// records. An encrypted record hides its mark, so only the requests after a write show what it was.

// uninstall is the requests that may be one "helm uninstall". The first one is the mark.
type uninstall struct {
	parts   []*request
	certain bool
}

// uninstallFinder follows requests in the order of their revisions.
type uninstallFinder struct {
	all     []*uninstall
	open    map[kube.Release]*uninstall
	latest  map[string]kube.Release // by namespace: that with the last mark
	unsure  map[string]kube.Release // by name: that with the last mark in an unreadable record
	created map[string]bool         // the records that Helm has created, and not yet written again
}

// joinUninstalls makes each uninstall one deletion that begins with its mark. It drops the other
// overwrites of records: their undo would leave a release pending.
func joinUninstalls(lists [Creation + 1][]request) [Creation + 1][]request {
	var ordered []*request
	for _, list := range lists {
		for i := range list {
			if list[i].root != "" && list[i].isSubject() {
				ordered = append(ordered, &list[i])
			}
		}
	}
	slices.SortFunc(ordered, func(a, b *request) int { return cmp.Compare(a.revision, b.revision) })
	f := uninstallFinder{open: map[kube.Release]*uninstall{}, latest: map[string]kube.Release{},
		unsure: map[string]kube.Release{}, created: map[string]bool{}}
	for _, r := range ordered {
		f.add(r)
	}

	markOf := map[int64]int64{}
	deletions := lists[Deletion]
	for _, u := range slices.DeleteFunc(f.all, func(u *uninstall) bool { return !u.certain }) {
		for _, r := range u.parts {
			markOf[r.revision] = u.parts[0].revision
			if r.kind == Overwrite {
				r.kind, r.follows, r.keys = Deletion, r.revision, 0
				deletions = append(deletions, *r)
			}
		}
	}
	for i, r := range deletions {
		deletions[i].uninstall = markOf[r.follows]
	}
	slices.SortFunc(deletions,
		func(a, b request) int { return cmp.Compare(a.revision, b.revision) })

	isHook := func(r request) bool { return r.helm.Uninstalls && !r.helm.IsRecord }
	isRecord := func(r request) bool { return r.helm.IsRecord }
	return [...][]request{Deletion: slices.DeleteFunc(deletions, isHook),
		Overwrite: slices.DeleteFunc(lists[Overwrite], isRecord),
		Creation:  slices.DeleteFunc(lists[Creation], isHook)}
}

func (f *uninstallFinder) add(r *request) {
	release := r.helm.Release
	// Hooks and encrypted objects do not name their release.
	guessed := release.Name == "" && (r.helm.Uninstalls || r.objectKind == "")
	if guessed {
		release = f.latest[r.root.Parse(r.key).Namespace]
	}
	if !r.helm.IsRecord && r.kind == Deletion && f.open[release] == nil {
		release = f.unsureReleaseFor(r)
	}
	u := f.open[release]

	switch {
	case r.changes > 1 && r.kind != Deletion: // an undo has written it
		clear(f.open)
	case r.helm.IsRecord && r.kind != Deletion:
		f.addRecordWrite(r, u)
	case u == nil:
	case (guessed || (!u.certain && len(u.parts) == 1)) && u.endsLongBefore(r):
	case guessed && r.helm.Uninstalls:
		u.certain = u.certain || r.kind == Creation
	case r.kind == Creation && !guessed:
		delete(f.open, release)
	case r.kind == Deletion:
		u.parts = append(u.parts, r)
		if r.key == u.parts[0].key {
			u.certain = true
			delete(f.open, release)
		}
	}
}

// unsureReleaseFor returns the release for a deleted object whose own one has no mark. An encrypted
// record hides its namespace, so a mark with the same name just before it counts, too.
func (f *uninstallFinder) unsureReleaseFor(r *request) kube.Release {
	own := r.helm.Release
	candidate := f.unsure[own.Name]
	u := f.open[candidate]
	if own.Name == "" || u == nil || u.endsLongBefore(r) {
		return kube.Release{}
	}
	f.latest[own.Namespace] = candidate // for its encrypted objects there
	return candidate
}

func (f *uninstallFinder) addRecordWrite(r *request, u *uninstall) {
	release := r.helm.Release
	// The first write after the creation belongs to the install or the upgrade.
	mayMark := r.helm.Uninstalls || (r.objectKind == "" && !f.created[r.key])
	f.created[r.key] = r.kind == Creation
	namesRelease := func(part *request) bool { return part.helm.Release.Name == release.Name }

	switch {
	case r.kind == Creation || !mayMark:
		delete(f.open, release)
	case u != nil && u.parts[0].key == r.key &&
		(u.certain || slices.ContainsFunc(u.parts[1:], namesRelease)):
		u.parts, u.certain = append(u.parts, r), true // for a hook, or for --keep-history
	default:
		u = &uninstall{parts: []*request{r}, certain: r.helm.Uninstalls}
		f.all, f.open[release], f.latest[release.Namespace] = append(f.all, u), u, release
		if r.helm.Unsure {
			f.unsure[release.Name] = release
		}
	}
}

func (u *uninstall) endsLongBefore(r *request) bool {
	return (&RunFinder{JoinUntimed: true}).apart(*u.parts[len(u.parts)-1], *r)
}
