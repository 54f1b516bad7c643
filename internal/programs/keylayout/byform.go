package keylayout

import (
	"fmt"
	"sync"
)

// maxNamed bounds the keys that a FormNotes names, and so its memory.
const maxNamed = 20

// FormNotes names the keys that only their form makes an instance or a drain mark. They have no
// lease, so a person has written them, and may have meant a setting. A reader of settings must not
// leave them out without a word. Any goroutine may use it.
type FormNotes struct {
	Say func(text string)

	mu    sync.Mutex
	named map[string]bool
}

// Note takes any key, and names each such key once.
func (n *FormNotes) Note(key string, value []byte, lease int64) {
	if lease != 0 {
		return
	}
	form := ""
	switch RoleOf(key, string(value), lease) {
	case RoleInstance:
		form = "an instance of a service"
	case RoleMark:
		form = "a drain mark"
	default:
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.named[key] || len(n.named) > maxNamed {
		return
	}
	if n.named == nil {
		n.named = map[string]bool{}
	}
	n.named[key] = true
	if len(n.named) > maxNamed {
		n.Say("more keys with the form of an instance or a drain mark are left out. " +
			"`cairn services` lists them")
		return
	}
	n.Say(fmt.Sprintf("the key %q is left out, because it has the form of %s. If it is a setting, "+
		"rename it", key, form))
}
