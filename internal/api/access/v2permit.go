package access

import (
	"net/http"

	"github.com/cairn-kv/cairn/internal/state/auth"
)

// userTables are the users of both APIs at one moment.
type userTables struct {
	v2 *V2Users
	v3 *auth.View
}

func (h *HTTP) userTables() userTables { return userTables{h.V2Users(), h.Users.View()} }

func (t userTables) enabled() bool { return t.v2.Enabled || t.v3.Enabled }

// UsersChanged signals changes of users and roles, and sign-outs, until leave.
func (h *HTTP) UsersChanged() (_ <-chan struct{}, leave func()) {
	changed := make(chan struct{}, 1)
	version := func() any { return [2]any{h.userTables(), h.Users.signOuts.Count()} }
	return changed, h.rechecks.join(version, func() {
		select {
		case changed <- struct{}{}:
		default:
		}
	})
}

// StillAllowed reports whether a request that AllowKey has accepted may go on waiting for changes.
func (h *HTTP) StillAllowed(r *http.Request, q *KeyRequest) bool {
	now, c := h.userTables(), q.caller
	if now.v3.Enabled && h.Users.signOuts.Has(bearerOf(r)) {
		return false
	}
	if now == q.checked || !now.enabled() {
		return true
	}
	var err error
	switch {
	case c.named:
		u, ok := now.v2.Users[c.v2.User]
		if _, _, byPassword := r.BasicAuth(); !ok || byPassword && u.Password != c.v2.Password {
			return false
		}
		c.v2 = u
	case c.v3.User != "":
		c.v3, err = loginOf(q.checked.v3, c.v3.User).identity(now.v3)
	default:
		c, err = h.caller(r, now.v2, now.v3, true)
	}
	if err == nil {
		q.checked, q.caller = now, c
		_, err = h.judgeKey(r, q)
	}
	return err == nil
}
