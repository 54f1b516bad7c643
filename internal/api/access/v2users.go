package access

import (
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/state/v2tree"
)

// Reserved names of users and roles of the v2 API.
const (
	V2Root  = "root"
	V2Guest = "guest"
)

// V2Patterns has patterns of paths. A pattern is a path, or the beginning of paths followed by an
// asterisk.
type V2Patterns struct {
	Read  []string `json:"read"`
	Write []string `json:"write"`
}

// V2Permissions is what a role may do with keys.
type V2Permissions struct {
	KV V2Patterns `json:"kv"`
}

// Empty reports whether there is no pattern.
func (p *V2Permissions) Empty() bool {
	return p == nil || len(p.KV.Read) == 0 && len(p.KV.Write) == 0
}

// V2Role is a role as it is stored and shown.
type V2Role struct {
	Role        string         `json:"role"`
	Permissions V2Permissions  `json:"permissions"`
	Grant       *V2Permissions `json:"grant,omitempty"`
	Revoke      *V2Permissions `json:"revoke,omitempty"`
}

// V2User is a user as it is stored. The response to a PUT has the same form, without the password.
type V2User struct {
	User     string   `json:"user"`
	Password string   `json:"password,omitempty"` // the hash of the password, once it is stored
	Roles    []string `json:"roles"`
	Grant    []string `json:"grant,omitempty"`
	Revoke   []string `json:"revoke,omitempty"`
}

var rootRole = V2Role{
	Role:        V2Root,
	Permissions: V2Permissions{V2Patterns{Read: []string{"/*"}, Write: []string{"/*"}}},
}

// V2Users are the users and roles of the v2 API at one moment.
type V2Users struct {
	// Enabled reports whether authentication of the v2 API is on.
	Enabled bool
	// Begun reports whether the directory of users exists.
	Begun bool
	Users map[string]V2User
	Roles map[string]V2Role
	// Stored has the text of each record, by its path.
	Stored map[string]string

	guardsKeys bool   // see v2tree.View.GuardsKeys
	index      uint64 // of the last change
}

// Paths of the records of users and roles in the v2 tree.
const (
	V2Records       = "/2"
	V2UserRecords   = V2Records + "/users"
	V2RoleRecords   = V2Records + "/roles"
	V2EnabledRecord = V2Records + "/enabled"
)

// noV2Users is the table of users if the v2 API is not served.
var noV2Users = &V2Users{Users: map[string]V2User{}, Roles: map[string]V2Role{}}

// v2UsersCache keeps the latest table of users. Its zero value is ready.
type v2UsersCache struct{ latest atomic.Pointer[V2Users] }

func (c *v2UsersCache) of(v *v2tree.View) *V2Users {
	if s := c.latest.Load(); s != nil && s.index == v.RecordsIndex {
		return s
	}
	s := readV2Users(v)
	c.latest.Store(s)
	return s
}

// readV2Users ignores records that it cannot read: they permit nothing.
func readV2Users(v *v2tree.View) *V2Users {
	s := &V2Users{
		Users:  map[string]V2User{},
		Roles:  map[string]V2Role{V2Root: rootRole},
		Stored: map[string]string{},
		index:  v.RecordsIndex,
	}
	on, begun := v.Record(V2EnabledRecord)
	s.Begun, s.Enabled, s.guardsKeys = begun, on == "true", v.GuardsKeys()
	for path, text := range v.Records(V2UserRecords + "/") {
		var u V2User
		if json.Unmarshal([]byte(text), &u) == nil && path == V2UserRecords+"/"+u.User {
			s.Users[u.User], s.Stored[path] = WithRootRole(u), text
		}
	}
	for path, text := range v.Records(V2RoleRecords + "/") {
		var r V2Role
		if json.Unmarshal([]byte(text), &r) == nil && path == V2RoleRecords+"/"+r.Role {
			s.Roles[r.Role], s.Stored[path] = r, text
		}
	}
	return s
}

// WithRootRole returns the user, with the role root if it is the user root.
func WithRootRole(u V2User) V2User {
	if u.User == V2Root && !slices.Contains(u.Roles, V2Root) {
		u.Roles = append(slices.Clone(u.Roles), V2Root)
		slices.Sort(u.Roles)
	}
	return u
}

// RolesOf returns the roles of a user, without those that do not exist.
func (s *V2Users) RolesOf(u V2User) (out []V2Role) {
	for _, name := range u.Roles {
		if r, ok := s.Roles[name]; ok {
			out = append(out, r)
		}
	}
	return out
}

func (r *V2Role) permits(path string, write, recursive bool) bool {
	if r.Role == V2Root {
		return true
	}
	patterns := r.Permissions.KV.Read
	if write {
		patterns = r.Permissions.KV.Write
	}
	return slices.ContainsFunc(patterns, func(p string) bool {
		if prefix, ok := strings.CutSuffix(p, "*"); ok {
			return strings.HasPrefix(path, prefix)
		}
		return p != "" && !recursive && p == path
	})
}
