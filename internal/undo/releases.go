package undo

import (
	"maps"
	"slices"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// releaseFinder finds all that belongs to some records of Helm, among the objects of one moment.
// The objects can come before the record that names their namespace.
type releaseFinder struct {
	wanted  []kube.Key
	records map[kube.Key][]byte                  // with the name of a wanted release
	objects map[kube.Release]map[kube.Key][]byte // the same
}

func newReleaseFinder(wanted []kube.Key) *releaseFinder {
	return &releaseFinder{wanted: wanted, records: map[kube.Key][]byte{},
		objects: map[kube.Release]map[kube.Key][]byte{}}
}

func (f *releaseFinder) wants(name string) bool {
	return slices.ContainsFunc(f.wanted, func(record kube.Key) bool {
		own, _ := kube.RecordOf(record)
		return own == name
	})
}

func (f *releaseFinder) add(k kube.Key, o kube.Object, value []byte) {
	if f.wanted == nil {
		return
	}
	if name, isRecord := kube.RecordOf(k); isRecord && f.wants(name) {
		f.records[k] = value
		return
	}
	release := o.Release()
	if o.Controlled() || !f.wants(release.Name) { // controllers copy annotations
		return
	}
	if f.objects[release] == nil {
		f.objects[release] = map[kube.Key][]byte{}
	}
	f.objects[release][k] = value
}

// values follows the last add.
func (f *releaseFinder) values() map[kube.Key][]byte {
	all := map[kube.Key][]byte{}
	for _, record := range f.wanted {
		for k, value := range f.records {
			if kube.AreRecordsOfOneRelease(record, k) {
				all[k] = value
			}
		}
		maps.Copy(all, f.objects[f.releaseOf(record)])
	}
	return all
}

// releaseOf must deduce the namespace of an encrypted record. If its own has no objects, it takes
// the only release of that name which no other record explains.
func (f *releaseFinder) releaseOf(record kube.Key) kube.Release {
	own, isKnown := kube.Decode(f.records[record]).ReleaseIn(record)
	if isKnown || f.objects[own] != nil {
		return own
	}

	explained := map[kube.Release]bool{}
	for k, value := range f.records {
		release, isKnown := kube.Decode(value).ReleaseIn(k)
		if release != own && release.Name == own.Name && !isKnown && f.objects[release] == nil {
			return own // that record could have the objects as well
		}
		explained[release] = true
	}
	candidates := slices.DeleteFunc(slices.Collect(maps.Keys(f.objects)),
		func(r kube.Release) bool { return r.Name != own.Name || explained[r] })
	if len(candidates) != 1 {
		return own
	}
	return candidates[0]
}
