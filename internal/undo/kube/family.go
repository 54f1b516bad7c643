package kube

import (
	"slices"
)

// Family has objects by their keys, and tells how a deletion spreads among them.
type Family map[Key]Object

// Below returns objects and all that Kubernetes deletes with them: the objects of a namespace,
// those of a CRD, and what any of them owns.
func (f Family) Below(tops ...Key) map[Key]bool {
	children := map[Key][]Key{}
	for k, parents := range f.parents() {
		for _, parent := range append(parents, Key{Folder: Namespaces, Name: k.Namespace}) {
			children[parent] = append(children[parent], k)
		}
	}
	return reach(tops, children)
}

// Above returns objects, their owners at all levels, and the CRDs of all these.
func (f Family) Above(bottoms ...Key) map[Key]bool { return reach(bottoms, f.parents()) }

// parents returns the owners and the CRD of each object.
func (f Family) parents() map[Key][]Key {
	byUID, all := map[string]Key{}, map[Key][]Key{}
	for k, o := range f {
		byUID[o.UID] = k
	}
	for k, o := range f {
		var parents []Key
		if definition, custom := k.Definition(); custom {
			parents = append(parents, definition)
		}
		for _, owner := range o.Owners {
			if parent, ok := byUID[owner.UID]; ok {
				parents = append(parents, parent)
			}
		}
		all[k] = parents
	}
	return all
}

func reach(starts []Key, edges map[Key][]Key) map[Key]bool {
	found := map[Key]bool{}
	for _, k := range starts {
		found[k] = true
	}
	for next := slices.Clone(starts); len(next) > 0; next = next[1:] {
		for _, k := range edges[next[0]] {
			if !found[k] {
				found[k], next = true, append(next, k)
			}
		}
	}
	return found
}
