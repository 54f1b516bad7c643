package client

import (
	"context"

	"github.com/cairn-kv/cairn/internal/wire/v2client"
)

// PermissionType is a kind of access.
type PermissionType int

const (
	ReadPermission PermissionType = iota
	WritePermission
	ReadWritePermission
)

// User is a user with the names of its roles.
type User struct {
	User     string   `json:"user"`
	Password string   `json:"password,omitempty"`
	Roles    []string `json:"roles"`
	Grant    []string `json:"grant,omitempty"`
	Revoke   []string `json:"revoke,omitempty"`
}

// UserRoles is a user with its roles.
type UserRoles struct {
	User  string `json:"user"`
	Roles []Role `json:"roles"`
}

// Role is a role with its permissions.
type Role struct {
	Role        string       `json:"role"`
	Permissions Permissions  `json:"permissions"`
	Grant       *Permissions `json:"grant,omitempty"`
	Revoke      *Permissions `json:"revoke,omitempty"`
}

// Permissions has the patterns of keys that a role may read and write.
type Permissions struct {
	KV rwPermission `json:"kv"`
}

type rwPermission struct {
	Read  []string `json:"read"`
	Write []string `json:"write"`
}

// AuthAPI turns authentication on and off.
type AuthAPI interface {
	Enable(ctx context.Context) error
	Disable(ctx context.Context) error
}

type auth struct{ c *v2client.Client }

// NewAuthAPI returns the AuthAPI of a client.
func NewAuthAPI(c Client) AuthAPI { return auth{c.inner()} }

func (a auth) Enable(ctx context.Context) error  { return a.c.EnableAuth(ctx) }
func (a auth) Disable(ctx context.Context) error { return a.c.DisableAuth(ctx) }

// AuthUserAPI manages users.
type AuthUserAPI interface {
	AddUser(ctx context.Context, username string, password string) error
	RemoveUser(ctx context.Context, username string) error
	GetUser(ctx context.Context, username string) (*User, error)
	GrantUser(ctx context.Context, username string, roles []string) (*User, error)
	RevokeUser(ctx context.Context, username string, roles []string) (*User, error)
	ChangePassword(ctx context.Context, username string, password string) (*User, error)
	ListUsers(ctx context.Context) ([]string, error)
}

type users struct{ c *v2client.Client }

// NewAuthUserAPI returns the AuthUserAPI of a client.
func NewAuthUserAPI(c Client) AuthUserAPI { return users{c.inner()} }

func user(u *v2client.User, err error) (*User, error) {
	if err != nil {
		return nil, err
	}
	return &User{User: u.Name, Roles: u.Roles}, nil
}

func (u users) AddUser(ctx context.Context, name string, password string) error {
	return u.c.PutUser(ctx, name, password)
}

func (u users) RemoveUser(ctx context.Context, name string) error {
	return u.c.RemoveUser(ctx, name)
}

func (u users) GetUser(ctx context.Context, name string) (*User, error) {
	return user(u.c.User(ctx, name))
}

func (u users) GrantUser(ctx context.Context, name string, roles []string) (*User, error) {
	return user(u.c.ChangeUser(ctx, v2client.UserChange{User: name, Grant: roles}))
}

func (u users) RevokeUser(ctx context.Context, name string, roles []string) (*User, error) {
	return user(u.c.ChangeUser(ctx, v2client.UserChange{User: name, Revoke: roles}))
}

func (u users) ChangePassword(ctx context.Context, name string, password string) (*User, error) {
	return user(u.c.ChangeUser(ctx, v2client.UserChange{User: name, Password: password}))
}

func (u users) ListUsers(ctx context.Context) ([]string, error) {
	all, err := u.c.Users(ctx)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name
	}
	return names, nil
}

// AuthRoleAPI manages roles.
type AuthRoleAPI interface {
	AddRole(ctx context.Context, role string) error
	RemoveRole(ctx context.Context, role string) error
	GetRole(ctx context.Context, role string) (*Role, error)
	GrantRoleKV(ctx context.Context, role string, prefixes []string,
		permType PermissionType) (*Role, error)
	RevokeRoleKV(ctx context.Context, role string, prefixes []string,
		permType PermissionType) (*Role, error)
	ListRoles(ctx context.Context) ([]string, error)
}

type roles struct{ c *v2client.Client }

// NewAuthRoleAPI returns the AuthRoleAPI of a client.
func NewAuthRoleAPI(c Client) AuthRoleAPI { return roles{c.inner()} }

func role(r *v2client.Role, err error) (*Role, error) {
	if err != nil {
		return nil, err
	}
	return &Role{Role: r.Name, Permissions: Permissions{KV: rwPermission(r.Permissions.KV)}}, nil
}

func (r roles) AddRole(ctx context.Context, name string) error { return r.c.AddRole(ctx, name) }

func (r roles) RemoveRole(ctx context.Context, name string) error {
	return r.c.RemoveRole(ctx, name)
}

func (r roles) GetRole(ctx context.Context, name string) (*Role, error) {
	return role(r.c.Role(ctx, name))
}

// access returns patterns as the permissions of a kind.
func access(patterns []string, kind PermissionType) *v2client.Permissions {
	p := &v2client.Permissions{}
	if kind != WritePermission {
		p.KV.Read = patterns
	}
	if kind != ReadPermission {
		p.KV.Write = patterns
	}
	return p
}

func (r roles) GrantRoleKV(
	ctx context.Context, name string, prefixes []string, kind PermissionType,
) (*Role, error) {
	return role(r.c.ChangeRole(ctx, v2client.RoleChange{Role: v2client.Role{Name: name},
		Grant: access(prefixes, kind)}))
}

func (r roles) RevokeRoleKV(
	ctx context.Context, name string, prefixes []string, kind PermissionType,
) (*Role, error) {
	return role(r.c.ChangeRole(ctx, v2client.RoleChange{Role: v2client.Role{Name: name},
		Revoke: access(prefixes, kind)}))
}

func (r roles) ListRoles(ctx context.Context) ([]string, error) {
	all, err := r.c.Roles(ctx)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name
	}
	return names, nil
}
