package v2

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// mostAuth bounds the body of a request, in bytes.
const mostAuth = 1 << 20

// userJSON is a user in the response to a GET: with complete roles.
type userJSON struct {
	User  string          `json:"user"`
	Roles []access.V2Role `json:"roles,omitempty"`
}

// Routes adds the pages of /v2/auth (v2-http.md section 13.4).
func (a *Auth) Routes(r *Router) {
	r.Handle(access.V2EnablePath, http.HandlerFunc(a.serveEnable))
	for path, page := range map[string]struct {
		list func(http.ResponseWriter, *http.Request)
		one  func(http.ResponseWriter, *http.Request, string)
	}{
		access.V2UsersPath: {a.listUsers, a.serveUser},
		access.V2RolesPath: {a.listRoles, a.serveRole},
	} {
		r.Handle(path, http.HandlerFunc(page.list))
		name := func(r *http.Request) string {
			return strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, path+"/"), "/")
		}
		check := func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case strings.Contains(name(r), "/"):
				message(w, http.StatusBadRequest, "Invalid path")
			case name(r) == "" && r.Method != http.MethodGet:
				w.Header().Set("Allow", http.MethodGet)
				http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
			default:
				return false
			}
			return true
		}
		r.HandleBelow(path+"/", check, http.HandlerFunc(
			func(w http.ResponseWriter, r *http.Request) {
				if name(r) == "" {
					page.list(w, r)
					return
				}
				page.one(w, r, name(r))
			}))
	}
	r.Handle("/v2/auth/", http.NotFoundHandler())
}

func (a *Auth) head(w http.ResponseWriter) {
	w.Header().Set("X-Etcd-Cluster-Id", a.clusterID)
}

func (a *Auth) serveEnable(w http.ResponseWriter, r *http.Request) {
	a.head(w)
	var err error
	switch r.Method {
	case http.MethodGet:
		answer(w, http.StatusOK, map[string]bool{"enabled": a.access.V2Users().Enabled})
		return
	case http.MethodPut:
		err = a.enable(r.Context())
	default:
		err = a.disable(r.Context())
	}
	done(w, err)
}

// done answers with a status and no content.
func done(w http.ResponseWriter, err error) {
	if err != nil {
		authFailure(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusOK)
}

func (a *Auth) listUsers(w http.ResponseWriter, r *http.Request) {
	a.head(w)
	s, err := a.fresh(r.Context())
	if err != nil {
		authFailure(w, err)
		return
	}
	var out struct {
		Users []userJSON `json:"users"`
	}
	for _, name := range slices.Sorted(maps.Keys(s.Users)) {
		out.Users = append(out.Users, userJSON{name, s.RolesOf(s.Users[name])})
	}
	answer(w, http.StatusOK, out)
}

func (a *Auth) listRoles(w http.ResponseWriter, r *http.Request) {
	a.head(w)
	s, err := a.fresh(r.Context())
	if err != nil {
		authFailure(w, err)
		return
	}
	var out struct {
		Roles []access.V2Role `json:"roles"`
	}
	for _, name := range slices.Sorted(maps.Keys(s.Roles)) {
		out.Roles = append(out.Roles, s.Roles[name])
	}
	answer(w, http.StatusOK, out)
}

// readBody decodes the JSON of a request.
func readBody(w http.ResponseWriter, r *http.Request, to any) bool {
	err := json.NewDecoder(textfile.NewReader(http.MaxBytesReader(w, r.Body, mostAuth))).Decode(to)
	if err != nil {
		message(w, http.StatusBadRequest, "Invalid JSON in request body.")
	}
	// so that the connection can be reused
	_, _ = io.Copy(io.Discard, io.LimitReader(r.Body, 4<<10))
	return err == nil
}

func (a *Auth) serveUser(w http.ResponseWriter, r *http.Request, name string) {
	a.head(w)
	switch r.Method {
	case http.MethodGet:
		a.showUser(w, r, name)
	case http.MethodPut:
		a.putUser(w, r, name)
	default:
		done(w, a.deleteUser(r.Context(), name))
	}
}

func (a *Auth) showUser(w http.ResponseWriter, r *http.Request, name string) {
	s, err := a.fresh(r.Context())
	if err != nil {
		authFailure(w, err)
		return
	}
	u, ok := s.Users[name]
	if !ok {
		authFailure(w, refuseAuth(http.StatusNotFound, "User %s does not exist.", name))
		return
	}
	for _, role := range u.Roles {
		if _, ok := s.Roles[role]; !ok {
			authFailure(w, refuseAuth(http.StatusNotFound, "Role %s does not exist.", role))
			return
		}
	}
	answer(w, http.StatusOK, userJSON{name, s.RolesOf(u)})
}

func (a *Auth) putUser(w http.ResponseWriter, r *http.Request, name string) {
	var q access.V2User
	if !readBody(w, r, &q) {
		return
	}
	if q.User != name {
		message(w, http.StatusBadRequest, "User JSON name does not match the name in the URL")
		return
	}
	var out access.V2User
	var err error
	status := http.StatusOK
	change := len(q.Grant) > 0 || len(q.Revoke) > 0
	switch {
	case change && len(q.Roles) > 0:
		message(w, http.StatusBadRequest, "User JSON contains both roles and grant/revoke")
		return
	case change:
		out, err = a.updateUser(r.Context(), q)
	case len(q.Roles) > 0:
		out, err = a.createUser(r.Context(), q)
	default:
		var s *access.V2Users
		if s, err = a.fresh(r.Context()); err == nil {
			if _, there := s.Users[name]; there {
				out, err = a.updateUser(r.Context(), q)
			} else {
				status = http.StatusCreated
				out, err = a.createUser(r.Context(), q)
			}
		}
	}
	if err != nil {
		authFailure(w, err)
		return
	}
	out.Password = ""
	answer(w, status, out)
}

func (a *Auth) serveRole(w http.ResponseWriter, r *http.Request, name string) {
	a.head(w)
	switch r.Method {
	case http.MethodGet:
		s, err := a.fresh(r.Context())
		if err != nil {
			authFailure(w, err)
			return
		}
		role, ok := s.Roles[name]
		if !ok {
			authFailure(w, refuseAuth(http.StatusNotFound, "Role %s does not exist.", name))
			return
		}
		answer(w, http.StatusOK, role)
	case http.MethodPut:
		a.putRole(w, r, name)
	default:
		done(w, a.deleteRole(r.Context(), name))
	}
}

func (a *Auth) putRole(w http.ResponseWriter, r *http.Request, name string) {
	var q access.V2Role
	if !readBody(w, r, &q) {
		return
	}
	if q.Role != name {
		message(w, http.StatusBadRequest, "Role JSON name does not match the name in the URL")
		return
	}
	if q.Grant.Empty() && q.Revoke.Empty() {
		if err := a.createRole(r.Context(), q); err != nil {
			authFailure(w, err)
			return
		}
		answer(w, http.StatusCreated, q) // unchanged
		return
	}
	if !q.Permissions.Empty() {
		message(w, http.StatusBadRequest, "Role JSON contains both permissions and grant/revoke")
		return
	}
	out, err := a.updateRole(r.Context(), q)
	if err != nil {
		authFailure(w, err)
		return
	}
	answer(w, http.StatusOK, out)
}
