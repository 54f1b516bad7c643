package access

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"github.com/cairn-kv/cairn/internal/state/auth"
)

// Errors of AllowKey.
var (
	// ErrDenied means that the caller may not do it, or is not the user that the request names.
	//
	//lint:ignore ST1005 clients compare etcd's text
	ErrDenied = errors.New(noCredentials)
	// ErrMirrored means that the caller may write the key in the v2 API, and not in the v3 API,
	// where the mirror repeats it.
	//
	//lint:ignore ST1005 clients compare etcd's text
	ErrMirrored = errors.New(noCredentials + ": the key is mirrored to the v3 API, where the caller may not write it")
)

// KeyRequest is what a request of the v2 API wants to do with keys.
type KeyRequest struct {
	// Path is the key as the client has sent it: patterns of roles are compared with it.
	Path      string
	Write     bool
	Recursive bool
	// Waits is set for a request that waits for a change. It counts for no limit, as a watch of v3.
	Waits bool
	// Mirrored returns the permissions that a write needs in the v3 API, if the mirror repeats it
	// below the prefix.
	Mirrored func(prefix string) []auth.Need

	// User is set by AllowKey. It is "" for nobody.
	User string

	// The last check has found caller in these tables.
	checked userTables
	caller  httpCaller
}

// AllowKey returns an error unless the caller may do what a request for keys of the v2 API asks
// for, and has not sent too many requests.
func (h *HTTP) AllowKey(r *http.Request, q *KeyRequest) error {
	user, err := h.mayUseKey(r, q)
	q.User = user
	v := h.view()
	if err != nil || v.Limits == nil || q.Waits {
		return err
	}
	err = h.Users.rates.allow(v.Limits, user, func(c *Cost) {
		switch {
		case !q.Write:
			c.reads++
		case v.Mirror == "":
			c.writes++
		default:
			for _, n := range q.Mirrored(v.Mirror) {
				c.Write(n.Range)
			}
		}
	})
	if err != nil && h.Limited != nil {
		h.Limited(err)
	}
	return err
}

// mayUseKey checks the permission of AllowKey. It returns the name of the caller, "" for nobody.
func (h *HTTP) mayUseKey(r *http.Request, q *KeyRequest) (user string, err error) {
	q.checked = h.userTables()
	if !q.checked.enabled() {
		return "", nil
	}
	if q.caller, err = h.caller(r, q.checked.v2, q.checked.v3, true); err != nil {
		return "", err
	}
	return h.judgeKey(r, q)
}

// judgeKey is mayUseKey for a request whose caller is known.
func (h *HTTP) judgeKey(r *http.Request, q *KeyRequest) (user string, err error) {
	s, v3, c := q.checked.v2, q.checked.v3, q.caller
	user = cmp.Or(c.v3.User, c.v2.User)
	recursive, roles := q.Recursive, s.RolesOf(c.v2)
	if !c.named {
		recursive = false
		roles = nil
		if guest, ok := s.Roles[V2Guest]; ok && !v3.Enabled {
			roles = []V2Role{guest}
		}
	}
	permitted := slices.ContainsFunc(roles, func(o V2Role) bool {
		return o.permits(q.Path, q.Write, recursive)
	})
	mirror := h.view().Mirror
	if !v3.Enabled || permitted && (!q.Write || mirror == "") {
		if permitted {
			return user, nil
		}
		return "", ErrDenied
	}
	// Two cases are left: the role root of the v3 API, and writes that the mirror repeats in the v3
	// API.
	id, err := h.alsoV3(r, v3, c, permitted)
	switch {
	case err != nil:
		return "", err
	case v3.Admin(id) == nil:
		return user, nil
	case !permitted:
		return "", ErrDenied
	case v3.Allow(id, q.Mirrored(mirror)...) != nil:
		return "", ErrMirrored
	}
	return user, nil
}

// alsoV3 returns the user of the v3 API that a user of the v2 API is, too: one with the same name
// and password, or with the name in its certificate. Where v2 does not permit the request, only
// administrators are of interest.
func (h *HTTP) alsoV3(r *http.Request, v3 *auth.View, c httpCaller, permitted bool) (auth.Identity,
	error) {
	if c.v3.User != "" || !c.named {
		return c.v3, nil
	}
	name, secret, basic := r.BasicAuth()
	if !basic {
		return Named(v3, h.certificate(r)), nil
	}
	id := Named(v3, name)
	try := h.attempt(r, name, secret)
	try.Hash = hashOf(v3, name)
	if try.Hash == "" || !permitted && v3.Admin(id) != nil {
		return auth.Identity{}, nil
	}
	right, err := h.Users.Passwords.Check(r.Context(), try)
	if !right {
		id = auth.Identity{}
	}
	return id, err
}
