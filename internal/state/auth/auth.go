// Package auth is the table of users, roles and permissions of the v3 API. It is part of the
// replicated state (v3-grpc.md section 15).
//
// The package checks no passwords and no tokens, and has no clock. Callers pass the hashes of
// passwords, and the identity of the user who sends a request.
package auth

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sort"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Root is the name of the user and of the role that have all permissions.
const Root = "root"

// Identity is the user who sends a request. Revision is the table's revision when the user proved
// its identity. The zero Identity means that nobody has logged in.
type Identity struct {
	User     string
	Revision uint64
}

// Member is the identity for requests that members make themselves. It never becomes too old.
var Member = Identity{User: Root, Revision: 1<<64 - 1}

// User is one user. It is never changed in place.
type User struct {
	Name       string
	Hash       []byte   // hash of the password; empty if nobody can log in with a password
	Roles      []string // sorted
	NoPassword bool     // the user can only log in with a certificate
	// Changed is the revision at which the password or the roles of the user last changed. It is
	// not in the database. After a start it has the revision of the whole table, which is the safe
	// choice.
	Changed uint64
}

func (u *User) has(role string) bool {
	_, ok := slices.BinarySearch(u.Roles, role)
	return ok
}

// Permission allows a role to read or write a range of keys.
type Permission struct {
	Type authpb.Permission_Type
	Key  []byte
	End  []byte // as in requests: empty for one key, "\0" for all keys from Key on
}

// Role is a named list of permissions. It is never changed in place.
type Role struct {
	Name        string
	Permissions []Permission // sorted by key
	read        cover
	write       cover
}

type (
	users = ordered.Set[*User]
	roles = ordered.Set[*Role]
)

// Table is the table for its writer. Only one goroutine may use it.
type Table struct {
	enabled   bool
	turnedOff bool
	revision  uint64
	users     digest.Tree[*User]
	roles     digest.Tree[*Role]
	view      *View // the present view; nil after a change
}

var (
	keyEnabled  = []byte("authEnabled")
	keyRevision = []byte("authRevision")
)

// Open reads the table from the engine.
func Open(eng engine.Engine) (*Table, error) {
	t := &Table{
		users: digest.NewTree(func(a, b *User) bool { return a.Name < b.Name }, (*User).digest),
		roles: digest.NewTree(func(a, b *Role) bool { return a.Name < b.Name }, (*Role).digest),
	}
	var bad error
	scan := func(s engine.Space, take func(k, v []byte) error) {
		err := eng.Scan(s, nil, nil, func(k, v []byte) bool {
			if bad = take(k, v); bad != nil {
				bad = fmt.Errorf("auth: record %q of %s: %w", k, s.Bucket(), bad)
			}
			return bad == nil
		})
		if bad == nil {
			bad = err
		}
	}
	scan(engine.Auth, t.setting)
	if bad == nil {
		scan(engine.AuthUsers, func(k, v []byte) error {
			u, err := parseUser(v)
			u.Changed = t.revision
			if err == nil && u.Name != string(k) {
				err = fmt.Errorf("the record belongs to %q", u.Name)
			}
			t.users.Set(u)
			return err
		})
	}
	if bad == nil {
		scan(engine.AuthRoles, func(k, v []byte) error {
			r, err := parseRole(v)
			if err == nil && r.Name != string(k) {
				err = fmt.Errorf("the record belongs to %q", r.Name)
			}
			t.roles.Set(r)
			return err
		})
	}
	return t, bad
}

var errMalformed = errors.New("malformed")

func (t *Table) setting(k, v []byte) error {
	switch string(k) {
	case string(keyEnabled):
		if len(v) != 1 {
			return errMalformed
		}
		t.enabled, t.turnedOff = v[0] == 1, v[0] != 1
	case string(keyRevision):
		if len(v) != 8 {
			return errMalformed
		}
		t.revision = binary.BigEndian.Uint64(v)
	}
	return nil
}

func parseUser(b []byte) (*User, error) {
	p := &authpb.User{}
	if err := proto.Unmarshal(b, p); err != nil {
		return &User{}, err
	}
	u := &User{Name: string(p.Name), Hash: p.Password, Roles: p.Roles,
		NoPassword: p.GetOptions().GetNoPassword()}
	slices.Sort(u.Roles)
	return u, nil
}

func parseRole(b []byte) (*Role, error) {
	p := &authpb.Role{}
	if err := proto.Unmarshal(b, p); err != nil {
		return &Role{}, err
	}
	var perms []Permission
	for _, x := range p.KeyPermission {
		perms = append(perms, Permission{x.GetPermType(), x.GetKey(), x.GetRangeEnd()})
	}
	return newRole(string(p.Name), perms), nil
}

func newRole(name string, perms []Permission) *Role {
	r := &Role{Name: name, Permissions: perms}
	for _, p := range perms {
		if p.Type == authpb.READ || p.Type == authpb.READWRITE {
			r.read = append(r.read, wire.ParseRange(p.Key, p.End))
		}
		if p.Type == authpb.WRITE || p.Type == authpb.READWRITE {
			r.write = append(r.write, wire.ParseRange(p.Key, p.End))
		}
	}
	r.read, r.write = r.read.merged(), r.write.merged()
	return r
}

// putUser stores a new or changed user. The caller then raises the revision.
func (t *Table) putUser(b engine.Batch, u *User) {
	t.view = nil
	u.Changed = t.revision + 1
	t.users.Set(u)
	b.Set(engine.AuthUsers, []byte(u.Name),
		marshal(&authpb.User{Name: []byte(u.Name), Password: u.Hash, Roles: u.Roles,
			Options: &authpb.UserAddOptions{NoPassword: u.NoPassword}}))
}

func (t *Table) putRole(b engine.Batch, r *Role) {
	t.view = nil
	t.roles.Set(r)
	p := &authpb.Role{Name: []byte(r.Name)}
	for _, x := range r.Permissions {
		p.KeyPermission = append(p.KeyPermission, &authpb.Permission{PermType: x.Type, Key: x.Key,
			RangeEnd: x.End})
	}
	b.Set(engine.AuthRoles, []byte(r.Name), marshal(p))
}

func marshal(m proto.Message) []byte {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		panic(err) // impossible for the messages of this package
	}
	return b
}

func (t *Table) setRevision(b engine.Batch, n uint64) {
	t.view, t.revision = nil, n
	b.Set(engine.Auth, keyRevision, binary.BigEndian.AppendUint64(nil, n))
}

func (t *Table) setEnabled(b engine.Batch, on bool) {
	t.view, t.enabled, t.turnedOff = nil, on, !on
	v := []byte{0}
	if on {
		v[0] = 1
	}
	b.Set(engine.Auth, keyEnabled, v)
}

// changed raises the revision, which makes earlier identities too old.
func (t *Table) changed(b engine.Batch) { t.setRevision(b, t.revision+1) }

// Initialise sets the revision of a new cluster.
func (t *Table) Initialise(b engine.Batch) { t.setRevision(b, 1) }

// Found gives the table to a new cluster, in which nobody has turned authentication off yet.
func (t *Table) Found(b engine.Batch) {
	if t.turnedOff {
		t.view, t.turnedOff = nil, false
		b.Delete(engine.Auth, keyEnabled)
	}
}

// cover is a list of ranges in ascending order that neither overlap nor touch.
type cover []wire.Range

// merged sorts the ranges and joins those that overlap or touch.
func (c cover) merged() cover {
	sort.Slice(c, func(i, j int) bool { return c[i].Lo < c[j].Lo })
	var out cover
	for _, r := range c {
		if r.Empty() {
			continue
		}
		if n := len(out); n > 0 && (out[n-1].Hi == "" || r.Lo <= out[n-1].Hi) {
			if last := &out[n-1]; last.Hi != "" && (r.Hi == "" || r.Hi > last.Hi) {
				last.Hi = r.Hi
			}
			continue
		}
		out = append(out, r)
	}
	return out
}

// from returns the end of the range that contains key. ok is false if there is none.
func (c cover) from(key string) (hi string, ok bool) {
	i := sort.Search(len(c), func(i int) bool { return c[i].Lo > key }) - 1
	if i < 0 || !c[i].Contains(key) {
		return "", false
	}
	return c[i].Hi, true
}
