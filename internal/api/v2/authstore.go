package v2

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"reflect"
	"slices"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxTries bounds the attempts to change a record that others change at the same time.
const maxTries = 16

// fresh returns the users and roles after all acknowledged changes.
func (a *Auth) fresh(ctx context.Context) (*access.V2Users, error) {
	if err := a.Read(ctx); err != nil {
		return nil, err
	}
	return a.access.V2Users(), nil
}

func (a *Auth) propose(ctx context.Context, q wire.V2Request) error {
	_, err := a.log.Propose(ctx, machine.Request{Kind: wire.KindV2, Body: q.Append(nil)})
	return err
}

// begin creates the directories of the records. As in etcd, each of them takes an index, and
// existing ones take none.
func (a *Auth) begin(ctx context.Context) error {
	if a.access.V2Users().Begun {
		return nil
	}
	for _, q := range []wire.V2Request{
		{Path: access.V2Records, Dir: true}, {Path: access.V2UserRecords + "/", Dir: true},
		{Path: access.V2RoleRecords + "/", Dir: true}, {Path: access.V2EnabledRecord, Val: "false"},
	} {
		q.Method, q.PrevExist = wire.V2Put, new(false)
		if err := a.propose(ctx, q); err != nil && treeCode(err) != v2tree.CodeExists {
			return err
		}
	}
	return nil
}

func treeCode(err error) int {
	var e *v2tree.Error
	if errors.As(err, &e) {
		return e.Code
	}
	return 0
}

// create stores a record that must not exist yet.
func (a *Auth) create(ctx context.Context, path string, v any) error {
	b, err := json.Marshal(v)
	if err == nil {
		err = a.begin(ctx)
	}
	if err != nil {
		return err
	}
	return a.propose(ctx, wire.V2Request{Method: wire.V2Put, Path: path, Val: string(b),
		PrevExist: new(false)})
}

// update changes a record. If the record has changed in the meantime, it starts again.
func (a *Auth) update(ctx context.Context, path string, change func(s *access.V2Users) (any,
	error)) error {
	for range maxTries {
		s, err := a.fresh(ctx)
		if err != nil {
			return err
		}
		v, err := change(s)
		if err != nil {
			return err
		}
		b, err := json.Marshal(v)
		if err != nil {
			return err
		}
		if err := a.begin(ctx); err != nil {
			return err
		}
		err = a.propose(
			ctx,
			wire.V2Request{
				Method:    wire.V2Put,
				Path:      path,
				Val:       string(b),
				PrevExist: new(true),
				PrevValue: s.Stored[path],
			},
		)
		if treeCode(err) != v2tree.CodeTestFailed {
			return err
		}
	}
	return errors.New("v2: the record keeps changing")
}

func (a *Auth) createUser(ctx context.Context, u access.V2User) (access.V2User, error) {
	if u.Password == "" {
		return u, refuseAuth(http.StatusBadRequest, "Cannot create user %s with an empty password", u.User)
	}
	hash, err := a.access.Users.Passwords.Hash(ctx, u.Password)
	if err != nil {
		return u, refuseAuth(http.StatusBadRequest, "%v", err)
	}
	kept := access.WithRootRole(access.V2User{User: u.User, Password: hash, Roles: u.Roles})
	err = a.create(ctx, access.V2UserRecords+"/"+u.User, kept)
	if treeCode(err) == v2tree.CodeExists {
		err = refuseAuth(http.StatusConflict, "User %s already exists.", u.User)
	}
	return kept, err
}

func (a *Auth) updateUser(ctx context.Context, u access.V2User) (out access.V2User, err error) {
	hash := ""
	if u.Password != "" {
		users, err := a.fresh(ctx)
		if err != nil {
			return out, err
		}
		hash, err = a.access.Users.Passwords.Rehash(ctx, u.Password, users.Users[u.User].Password)
		if err != nil {
			return out, refuseAuth(http.StatusBadRequest, "%v", err)
		}
	}
	err = a.update(ctx, access.V2UserRecords+"/"+u.User, func(s *access.V2Users) (any, error) {
		old, ok := s.Users[u.User]
		if !ok {
			return nil, refuseAuth(http.StatusNotFound, "User %s does not exist.", u.User)
		}
		out, err = changedUser(old, u, hash)
		if err == nil && hash == "" && reflect.DeepEqual(old, out) {
			err = refuseAuth(
				http.StatusBadRequest,
				"User not updated. Use grant/revoke/password to update the user.",
			)
		}
		return out, err
	})
	return out, err
}

// changedUser returns the user with the requested changes.
func changedUser(u, q access.V2User, hash string) (access.V2User, error) {
	out := access.V2User{User: u.User, Password: u.Password}
	if hash != "" {
		out.Password = hash
	}
	roles := setOf(u.Roles)
	for _, r := range q.Grant {
		if roles[r] {
			return out, refuseAuth(http.StatusConflict, "Granting duplicate role %s for user %s", r, u.User)
		}
		roles[r] = true
	}
	for _, r := range q.Revoke {
		if !roles[r] {
			return out, refuseAuth(http.StatusConflict, "Revoking ungranted role %s for user %s", r, u.User)
		}
		delete(roles, r)
	}
	out.Roles = roles.sorted()
	return out, nil
}

func (a *Auth) deleteUser(ctx context.Context, name string) error {
	s, err := a.fresh(ctx)
	switch {
	case err != nil:
		return err
	case s.Enabled && name == access.V2Root:
		return refuseAuth(http.StatusForbidden, "Cannot delete root user while auth is enabled.")
	}
	if err := a.begin(ctx); err != nil {
		return err
	}
	err = a.propose(ctx, wire.V2Request{Method: wire.V2Delete, Path: access.V2UserRecords + "/" +
		name})
	if treeCode(err) == v2tree.CodeNotFound {
		err = refuseAuth(http.StatusNotFound, "User %s does not exist", name)
	}
	return err
}

func mayChangeRole(name string) error {
	if name == access.V2Root {
		return refuseAuth(http.StatusForbidden, "Cannot modify role %s: is root role.", name)
	}
	return nil
}

func (a *Auth) createRole(ctx context.Context, r access.V2Role) error {
	if err := mayChangeRole(r.Role); err != nil {
		return err
	}
	err := a.create(ctx, access.V2RoleRecords+"/"+r.Role, r)
	if treeCode(err) == v2tree.CodeExists {
		err = refuseAuth(http.StatusConflict, "Role %s already exists.", r.Role)
	}
	return err
}

func (a *Auth) updateRole(ctx context.Context, r access.V2Role) (out access.V2Role, err error) {
	if err := mayChangeRole(r.Role); err != nil {
		return out, err
	}
	err = a.update(ctx, access.V2RoleRecords+"/"+r.Role, func(s *access.V2Users) (any, error) {
		old, ok := s.Roles[r.Role]
		if !ok {
			return nil, refuseAuth(http.StatusNotFound, "Role %s does not exist.", r.Role)
		}
		out, err = changedRole(old, r.Grant, r.Revoke)
		if err == nil && reflect.DeepEqual(old, out) {
			err = refuseAuth(
				http.StatusBadRequest,
				"Role not updated. Use grant/revoke to update the role.",
			)
		}
		return out, err
	})
	return out, err
}

// changedRole returns the role with patterns granted and revoked. Revoking a pattern that the
// role does not have changes nothing.
func changedRole(r access.V2Role, grant, revoke *access.V2Permissions) (access.V2Role, error) {
	out := access.V2Role{Role: r.Role, Permissions: r.Permissions}
	kv := &out.Permissions.KV
	if grant != nil {
		var err error
		if kv.Read, err = granted("read", kv.Read, grant.KV.Read); err != nil {
			return out, err
		}
		if kv.Write, err = granted("write", kv.Write, grant.KV.Write); err != nil {
			return out, err
		}
	}
	if revoke != nil {
		kv.Read, kv.Write = without(kv.Read, revoke.KV.Read), without(kv.Write, revoke.KV.Write)
	}
	return out, nil
}

func granted(kind string, have, more []string) ([]string, error) {
	out := setOf(have)
	for _, p := range more {
		if out[p] {
			return nil, refuseAuth(http.StatusConflict, "Granting duplicate %s permission %s", kind, p)
		}
		out[p] = true
	}
	return out.sorted(), nil
}

func without(have, less []string) []string {
	out := setOf(have)
	for _, p := range less {
		delete(out, p)
	}
	return out.sorted()
}

// nameSet has roles or permissions. One request can name 100,000 of them.
type nameSet map[string]bool

func setOf(names []string) nameSet {
	set := nameSet{}
	for _, name := range names {
		set[name] = true
	}
	return set
}

// sorted never returns nil, which would be null in JSON.
func (s nameSet) sorted() []string { return append([]string{}, slices.Sorted(maps.Keys(s))...) }

func (a *Auth) deleteRole(ctx context.Context, name string) error {
	err := mayChangeRole(name)
	if err == nil {
		err = a.begin(ctx)
	}
	if err == nil {
		err = a.propose(ctx, wire.V2Request{Method: wire.V2Delete, Path: access.V2RoleRecords +
			"/" + name})
	}
	if treeCode(err) == v2tree.CodeNotFound {
		err = refuseAuth(http.StatusNotFound, "Role %s doesn't exist.", name)
	}
	return err
}

// enable turns authentication on. Requests without a user have the role guest, which may do
// everything until it is changed.
func (a *Auth) enable(ctx context.Context) error {
	s, err := a.fresh(ctx)
	if err != nil {
		return err
	}
	if s.Enabled {
		return refuseAuth(http.StatusConflict, "already enabled")
	}
	if _, ok := s.Users[access.V2Root]; !ok {
		return refuseAuth(http.StatusConflict, "No root user available, please create one")
	}
	if _, ok := s.Roles[access.V2Guest]; !ok {
		all := []string{"/*"}
		if err := a.createRole(ctx, access.V2Role{Role: access.V2Guest,
			Permissions: access.V2Permissions{KV: access.V2Patterns{Read: all,
				Write: all}}}); err != nil {
			return err
		}
	}
	return a.propose(
		ctx,
		wire.V2Request{
			Method:    wire.V2Put,
			Path:      access.V2EnabledRecord,
			Val:       "true",
			PrevExist: new(true),
		},
	)
}

func (a *Auth) disable(ctx context.Context) error {
	s, err := a.fresh(ctx)
	if err != nil {
		return err
	}
	if !s.Enabled {
		return refuseAuth(http.StatusConflict, "already disabled")
	}
	return a.propose(
		ctx,
		wire.V2Request{
			Method:    wire.V2Put,
			Path:      access.V2EnabledRecord,
			Val:       "false",
			PrevExist: new(true),
		},
	)
}
