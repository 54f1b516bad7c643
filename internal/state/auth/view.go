package auth

import (
	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// View is the table at one moment. Any number of goroutines may use it.
type View struct {
	Enabled bool
	// TurnedOff is set after "auth disable". Only that stores a 0 as authEnabled, also in etcd.
	TurnedOff bool
	Revision  uint64
	users     users
	roles     roles
}

// Enabled reports whether authentication is on.
func (t *Table) Enabled() bool { return t.enabled }

// View returns the table as it is now.
func (t *Table) View() *View {
	if t.view == nil {
		t.view = &View{t.enabled, t.turnedOff, t.revision, t.users.Copy(), t.roles.Copy()}
	}
	return t.view
}

// User returns a user.
func (v *View) User(name string) (*User, bool) { return v.users.Get(&User{Name: name}) }

// Hashes calls f with the hash of each user's password.
func (v *View) Hashes(f func(hash []byte)) {
	v.users.Scan(func(u *User) bool {
		f(u.Hash)
		return true
	})
}

// Role returns a role.
func (v *View) Role(name string) (*Role, bool) { return v.roles.Get(&Role{Name: name}) }

// Users returns the names of all users in order.
func (v *View) Users() (names []string) {
	v.users.Scan(func(u *User) bool {
		names = append(names, u.Name)
		return true
	})
	return names
}

// Roles returns the names of all roles in order. As in etcd, names that begin with the byte 0xff
// are left out.
func (v *View) Roles() (names []string) {
	v.roles.Scan(func(r *Role) bool {
		if r.Name < "\xff" {
			names = append(names, r.Name)
		}
		return true
	})
	return names
}

// Fresh returns an error if the user's password or roles have changed since the identity was
// proved. Members call it when a request arrives. They do not call it when an entry is applied,
// because etcd members would decide differently there.
func (v *View) Fresh(id Identity) error {
	if u, ok := v.User(id.User); ok && id.Revision < u.Changed {
		return wire.ErrAuthOldRevision
	}
	return nil
}

// Admin returns an error unless the user has the role root. It accepts old identities.
func (v *View) Admin(id Identity) error {
	if !v.Enabled {
		return nil
	}
	if id.User == "" {
		return wire.ErrUserEmpty
	}
	u, ok := v.User(id.User)
	switch {
	case !ok:
		return wire.ErrUserNotFound
	case !u.has(Root):
		return wire.ErrPermissionDenied
	}
	return nil
}

// Has reports whether the user has a role.
func (v *View) Has(id Identity, role string) bool {
	u, ok := v.User(id.User)
	return ok && u.has(role)
}

// Known returns an error unless the identity is that of an existing user. A certificate may contain
// any name.
func (v *View) Known(id Identity) error {
	if !v.Enabled {
		return nil
	}
	if id.User == "" {
		return wire.ErrUserEmpty
	}
	if _, ok := v.User(id.User); !ok {
		return wire.ErrPermissionDenied
	}
	return nil
}

// Need is a range of keys that a request reads or writes, and so needs a permission for.
type Need struct {
	Range wire.Range
	Write bool
	// Keys replaces Range, unless it is nil. It returns the first key that is not below from.
	Keys func(from string) (key string, ok bool)
}

// Read and Write return the need to read or write a range.
func Read(r wire.Range) Need  { return Need{Range: r} }
func Write(r wire.Range) Need { return Need{Range: r, Write: true} }

// Allow returns an error if the user lacks a permission for one of the needs (v3-grpc.md section
// 15.4). A request without needs is always allowed.
func (v *View) Allow(id Identity, needs ...Need) error {
	if !v.Enabled || len(needs) == 0 {
		return nil
	}
	held, root, err := v.rolesOf(id)
	if err != nil || root {
		return err
	}
	for _, n := range needs {
		if !covered(held, n) {
			return wire.ErrPermissionDenied
		}
	}
	return nil
}

// rolesOf returns the roles of a user, and whether the role root is among them.
func (v *View) rolesOf(id Identity) (held []*Role, root bool, err error) {
	switch {
	case id.User == "":
		return nil, false, wire.ErrUserEmpty
	case id.Revision < v.Revision:
		return nil, false, wire.ErrAuthOldRevision
	}
	u, ok := v.User(id.User)
	if !ok {
		return nil, false, wire.ErrPermissionDenied
	}
	for _, name := range u.Roles {
		if r, ok := v.Role(name); ok {
			held = append(held, r)
		}
	}
	return held, u.has(Root), nil
}

// Ranges returns all keys that the user may read, or those that the user may write. The ranges are
// in ascending order, and neither overlap nor touch.
func (v *View) Ranges(id Identity, write bool) ([]wire.Range, error) {
	if !v.Enabled {
		return []wire.Range{{}}, nil
	}
	held, root, err := v.rolesOf(id)
	if err != nil {
		return nil, err
	}
	if root {
		return []wire.Range{{}}, nil
	}
	var all cover
	for _, r := range held {
		if write {
			all = append(all, r.write...)
		} else {
			all = append(all, r.read...)
		}
	}
	return all.merged(), nil
}

// GrantOf returns the role and the permission that allow a user to do something. If several
// permissions allow it only together, it returns the one for the first key. ok is false if the user
// may not do it. The need must have a Range.
func (v *View) GrantOf(id Identity, n Need) (role string, p Permission, ok bool) {
	held, root, err := v.rolesOf(id)
	switch {
	case err != nil:
		return "", Permission{}, false
	case root:
		return Root, Everything, true
	case !covered(held, n):
		return "", Permission{}, false
	}
	for _, r := range held {
		for _, p := range r.Permissions {
			other := authpb.READ
			if n.Write {
				other = authpb.WRITE
			}
			if (p.Type == authpb.READWRITE || p.Type == other) &&
				wire.ParseRange(p.Key, p.End).Contains(n.Range.Lo) {
				return r.Name, p, true
			}
		}
	}
	return "", Permission{}, false
}

// covered reports whether the roles together allow every key of a range. For an empty range, the
// first key counts.
func covered(held []*Role, n Need) bool {
	if n.Keys != nil {
		return allCovered(held, n)
	}
	r := n.Range
	if r.Empty() {
		r = wire.One(r.Lo)
	}
	for at := r.Lo; ; {
		hi, ok := reach(held, at, n.Write)
		if !ok || hi == "" || r.Hi != "" && hi >= r.Hi {
			return ok
		}
		at = hi
	}
}

// reach returns the end of the longest permission that allows a key; "" means no end. ok is false
// if no permission allows the key.
func reach(held []*Role, key string, write bool) (end string, ok bool) {
	for _, role := range held {
		c := role.read
		if write {
			c = role.write
		}
		if hi, found := c.from(key); found {
			if hi == "" {
				return "", true
			}
			end, ok = max(end, hi), true
		}
	}
	return end, ok
}

// Everything is the permission that clients see for the role root.
var Everything = Permission{Type: authpb.READWRITE, Key: []byte{}, End: []byte{0}}

// allCovered is covered for a need with Keys. It looks only at the first key of each permission.
func allCovered(held []*Role, n Need) bool {
	for key, more := n.Keys(""); more; {
		hi, ok := reach(held, key, n.Write)
		if !ok || hi == "" {
			return ok
		}
		key, more = n.Keys(hi)
	}
	return true
}
