package kube

// Family has objects by their keys, and tells how a deletion spreads among them.
type Family map[Key]Object

// Below returns an object and all that Kubernetes deletes with it: the objects of a namespace,
// those of a CRD, and what any of them owns.
func (f Family) Below(top Key) map[Key]bool {
	children := map[Key][]Key{}
	for k, parents := range f.parents() {
		for _, parent := range append(parents, Key{Folder: Namespaces, Name: k.Namespace}) {
			children[parent] = append(children[parent], k)
		}
	}
	return reach(top, children)
}

// Above returns an object, its owners at all levels, and the CRDs of all these.
func (f Family) Above(bottom Key) map[Key]bool { return reach(bottom, f.parents()) }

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

func reach(start Key, edges map[Key][]Key) map[Key]bool {
	found := map[Key]bool{start: true}
	for next := []Key{start}; len(next) > 0; next = next[1:] {
		for _, k := range edges[next[0]] {
			if !found[k] {
				found[k], next = true, append(next, k)
			}
		}
	}
	return found
}
