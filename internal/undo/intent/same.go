package intent

import (
	"bytes"
	"reflect"

	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// SameContent reports whether two values have the same Content. Unreadable ones need equal bytes.
// It decodes objects of any size, so it is for commands, and not for a member.
func SameContent(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	first, err := manifest.Decode(a)
	second, _ := manifest.Decode(b)
	return err == nil && reflect.DeepEqual(dropStatus(first), dropStatus(second))
}
