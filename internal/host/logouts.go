package host

import (
	"bytes"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// logoutsBetween returns the logouts that a member has missed if a snapshot takes it from one table
// of users to another. Other tokens stay, because some clients log in only once.
func logoutsBetween(before, after *auth.View) (missed machine.Sessions) {
	for _, name := range before.Users() {
		was, _ := before.User(name)
		is, exists := after.User(name)
		if !after.Enabled || !exists || !bytes.Equal(was.Hash, is.Hash) {
			missed = append(missed, machine.Logout{User: name})
		}
	}
	return missed
}
