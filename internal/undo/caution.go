package undo

import (
	"maps"
	"slices"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// Caution is about a plan of single keys that brings back an object on which others depend. An undo
// of that whole object has a better plan, and can pause the controllers.
type Caution struct {
	Root kube.Root
	Top  kube.Key // a namespace, a CRD or an owner
	// NeedsPause is set if running controllers may delete the restored objects again.
	NeedsPause bool
}

// Caution returns that of the plan, if it has one.
func (p *Plan) Caution() (c Caution, found bool) {
	for _, root := range slices.Sorted(maps.Keys(p.reviews)) {
		top := p.reviews[root].top
		if top.Folder != "" && !c.Top.IsNamespace() {
			c, found = Caution{root, top, top.IsNamespace() || p.NeedsPause()}, true
		}
	}
	return c, found
}

// offerTop keeps the object that has the most below it, among those that may have been deleted.
func (r *Review) offerTop(k kube.Key) {
	rank := func(k kube.Key) int {
		return slices.Index([]bool{k.IsNamespace(), k.Folder == kube.Definitions,
			len(r.planned[k].Owners) == 0, true}, true)
	}
	if r.top.Folder != "" && rank(k) >= rank(r.top) {
		return
	}
	if live := r.Live(k); !live.Stays() || live.Form.Encrypted() || live.UID != r.planned[k].UID {
		r.top = k
	}
}
