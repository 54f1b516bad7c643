package v2client

import (
	"context"
	"encoding/json"
	"net/http"
)

const (
	enablePath = "/v2/auth/enable"
	usersPath  = "/v2/auth/users"
	rolesPath  = "/v2/auth/roles"
)

// User is a user with the names of its roles.
type User struct {
	Name  string
	Roles []string
}

// UnmarshalJSON accepts both forms that servers send: names of roles, and complete roles.
func (u *User) UnmarshalJSON(b []byte) error {
	var in struct {
		User  string            `json:"user"`
		Roles []json.RawMessage `json:"roles"`
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	*u = User{Name: in.User}
	for _, raw := range in.Roles {
		var name string
		if json.Unmarshal(raw, &name) != nil {
			var r Role
			if err := json.Unmarshal(raw, &r); err != nil {
				return err
			}
			name = r.Name
		}
		u.Roles = append(u.Roles, name)
	}
	return nil
}

// Role is a role with its permissions.
type Role struct {
	Name        string      `json:"role"`
	Permissions Permissions `json:"permissions"`
}

// Permissions has the permissions of a role.
type Permissions struct {
	KV Access `json:"kv"`
}

// Access lists patterns of keys.
type Access struct {
	Read  []string `json:"read"`
	Write []string `json:"write"`
}

// secret is a request body with a password. shown returns it without the password.
type secret interface{ shown() string }

// UserChange is the request body that changes a user.
type UserChange struct {
	User     string   `json:"user"`
	Password string   `json:"password,omitempty"`
	Roles    []string `json:"roles"`
	Grant    []string `json:"grant,omitempty"`
	Revoke   []string `json:"revoke,omitempty"`
}

func (u UserChange) shown() string {
	if u.Password == "" {
		return ""
	}
	u.Password = "***"
	b, err := json.Marshal(u)
	if err != nil {
		panic(err) // impossible for strings
	}
	return string(b)
}

// RoleChange is the request body that changes a role.
type RoleChange struct {
	Role
	Grant  *Permissions `json:"grant,omitempty"`
	Revoke *Permissions `json:"revoke,omitempty"`
}

// AuthEnabled reports whether authentication is enabled.
func (c *Client) AuthEnabled(ctx context.Context) (bool, error) {
	var out struct {
		Enabled bool `json:"enabled"`
	}
	err := c.call(ctx, http.MethodGet, enablePath, nil, &out, http.StatusOK)
	return out.Enabled, err
}

// EnableAuth enables authentication.
func (c *Client) EnableAuth(ctx context.Context) error {
	return c.call(ctx, http.MethodPut, enablePath, nil, nil, http.StatusOK, http.StatusCreated)
}

// DisableAuth disables authentication.
func (c *Client) DisableAuth(ctx context.Context) error {
	return c.call(ctx, http.MethodDelete, enablePath, nil, nil, http.StatusOK, http.StatusCreated)
}

// Users lists the users in the server's order.
func (c *Client) Users(ctx context.Context) ([]User, error) {
	var out struct {
		Users []User `json:"users"`
	}
	err := c.call(ctx, http.MethodGet, usersPath, nil, &out, http.StatusOK)
	return out.Users, err
}

// User reads one user.
func (c *Client) User(ctx context.Context, name string) (*User, error) {
	at, err := below(usersPath, name)
	if err != nil {
		return nil, err
	}
	u := &User{}
	if err := c.call(ctx, http.MethodGet, at, nil, u, http.StatusOK); err != nil {
		return nil, err
	}
	return u, nil
}

// PutUser creates a user, or changes the password of an existing one.
func (c *Client) PutUser(ctx context.Context, name, password string) error {
	return c.changeUser(ctx, nil, UserChange{User: name, Password: password})
}

// GrantUser gives roles to a user.
func (c *Client) GrantUser(ctx context.Context, name string, roles []string) error {
	return c.changeUser(ctx, nil, UserChange{User: name, Grant: roles})
}

// RevokeUser takes roles from a user.
func (c *Client) RevokeUser(ctx context.Context, name string, roles []string) error {
	return c.changeUser(ctx, nil, UserChange{User: name, Revoke: roles})
}

// ChangeUser changes a user and returns it.
func (c *Client) ChangeUser(ctx context.Context, change UserChange) (*User, error) {
	u := &User{}
	if err := c.changeUser(ctx, u, change); err != nil {
		return nil, err
	}
	return u, nil
}

func (c *Client) changeUser(ctx context.Context, out *User, change UserChange) error {
	at, err := below(usersPath, change.User)
	if err != nil {
		return err
	}
	return c.call(ctx, http.MethodPut, at, change, decoded(out), http.StatusOK, http.StatusCreated)
}

// RemoveUser removes a user.
func (c *Client) RemoveUser(ctx context.Context, name string) error {
	at, err := below(usersPath, name)
	if err != nil {
		return err
	}
	return c.call(ctx, http.MethodDelete, at, nil, nil, http.StatusOK)
}

// Roles lists the roles in the server's order.
func (c *Client) Roles(ctx context.Context) ([]Role, error) {
	var out struct {
		Roles []Role `json:"roles"`
	}
	err := c.call(ctx, http.MethodGet, rolesPath, nil, &out, http.StatusOK)
	return out.Roles, err
}

// Role reads one role.
func (c *Client) Role(ctx context.Context, name string) (*Role, error) {
	at, err := below(rolesPath, name)
	if err != nil {
		return nil, err
	}
	r := &Role{}
	if err := c.call(ctx, http.MethodGet, at, nil, r, http.StatusOK); err != nil {
		return nil, err
	}
	return r, nil
}

// AddRole creates a role without permissions.
func (c *Client) AddRole(ctx context.Context, name string) error {
	return c.changeRole(ctx, nil, RoleChange{Role: Role{Name: name}})
}

// GrantRole adds permissions to a role.
func (c *Client) GrantRole(ctx context.Context, name string, more Access) error {
	return c.changeRole(ctx, nil, RoleChange{Role: Role{Name: name}, Grant: &Permissions{more}})
}

// RevokeRole removes permissions from a role.
func (c *Client) RevokeRole(ctx context.Context, name string, less Access) error {
	return c.changeRole(ctx, nil, RoleChange{Role: Role{Name: name}, Revoke: &Permissions{less}})
}

// ChangeRole changes a role and returns it.
func (c *Client) ChangeRole(ctx context.Context, change RoleChange) (*Role, error) {
	r := &Role{}
	if err := c.changeRole(ctx, r, change); err != nil {
		return nil, err
	}
	return r, nil
}

func (c *Client) changeRole(ctx context.Context, out *Role, change RoleChange) error {
	at, err := below(rolesPath, change.Name)
	if err != nil {
		return err
	}
	return c.call(ctx, http.MethodPut, at, change, decoded(out), http.StatusOK, http.StatusCreated)
}

// RemoveRole removes a role.
func (c *Client) RemoveRole(ctx context.Context, name string) error {
	at, err := below(rolesPath, name)
	if err != nil {
		return err
	}
	return c.call(ctx, http.MethodDelete, at, nil, nil, http.StatusOK)
}

// decoded returns the target of a response, or nil if the caller does not want it.
func decoded[T any](out *T) any {
	if out == nil {
		return nil
	}
	return out
}
