package access

import (
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
)

// ShowsV2Key reports whether the v2 API has a key or a directory, and would show it to a user of
// the v3 API. The root counts only if it has a key.
func (h *HTTP) ShowsV2Key(who auth.Identity, key string) bool {
	if !h.V2 {
		return false
	}
	q := &KeyRequest{Path: v2tree.Clean(key), checked: h.userTables(), caller: httpCaller{v3: who}}
	if q.checked.enabled() {
		// Only a user of the v2 API needs its request.
		if _, err := h.judgeKey(nil, q); err != nil {
			return false
		}
	}
	tree := h.view().Tree
	if q.Path != "/" {
		_, err := tree.Get(q.Path)
		return err == nil
	}
	found := false
	tree.Each(q.Path, false, func(*v2tree.Node, int) bool {
		found = true
		return false
	})
	return found
}
