package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/admin/clusterdir"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// ensureUser gives a role to a user, and creates the two if they are missing.
func ensureUser(ctx context.Context, c *client.Client, user, password, role string) error {
	_, err := c.UserAddWithOptions(ctx, user, password,
		&client.UserAddOptions{NoPassword: password == ""})
	if password != "" && errors.Is(err, rpctypes.ErrUserAlreadyExist) {
		return fmt.Errorf("the user %s exists, and keeps its password: choose another name, or "+
			`leave out --with-password. "cairn user passwd" changes a password`, user)
	}
	if err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
		return err
	}
	if _, err = c.RoleAdd(ctx, role); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
		return err
	}
	_, err = c.UserGrantRole(ctx, user, role)
	return err
}

// grant lets a user use the prefixes. The role has a name of its own, because a role
// with the user's name may exist, and belong to others. adds says that the client exists.
func (s *clusterSetup) grant(ctx context.Context, user, password string, adds bool) error {
	role := rolePrefix + user
	return s.asAdmin(ctx, func(ctx context.Context, c *client.Client) error {
		status, err := c.AuthStatus(ctx)
		if err != nil {
			return err
		}
		if !status.Enabled {
			return fmt.Errorf("authentication is off, so the certificate would allow everything. "+
				"First run: cairn cluster init %s", s.word())
		}
		check := s.checkUnused
		if adds {
			check = s.checkAddition
		}
		if err := check(ctx, c, user, role); err != nil {
			return err
		}
		if err := ensureUser(ctx, c, user, password, role); err != nil {
			return err
		}
		for _, a := range s.accesses() {
			permission, verbs := a.permission()
			for _, r := range rangesOf(a.prefix) {
				_, err := c.RoleGrantPermission(ctx, role, r.key, r.end, permission)
				if err != nil {
					return err
				}
			}
			s.Line("The role %s lets the user %s %s %s.", role, user, verbs, a.keys())
		}
		s.Line("It also covers the records of the services there, below %q.", keylayout.RecordRoot)
		s.keepCurrent(ctx, c, "")
		return nil
	})
}

const rolePrefix = "client-"

func errDeleted(user string) error {
	return fmt.Errorf("the user %s was deleted, and its old certificate would work again: "+
		"choose another name", user)
}

// deletedAmong knows a deleted user by the role that it has left. It waits only briefly, because
// certificates are also made before the cluster runs, and after its own have expired.
func (s *clusterSetup) deletedAmong(
	ctx context.Context, names []string,
) (deleted []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	err := s.asAdmin(ctx, func(ctx context.Context, c *client.Client) error {
		roles, err := c.RoleList(ctx)
		if err != nil {
			return err
		}
		users, err := c.UserList(ctx) // after the roles, because a new user comes before its role
		if err != nil {
			return err
		}
		deleted = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return slices.Contains(users.Users, name) ||
				!slices.Contains(roles.Roles, rolePrefix+name)
		})
		return nil
	})
	return deleted, err
}

func (s *clusterSetup) checkNotDeleted(ctx context.Context, user string) error {
	deleted, err := s.deletedAmong(ctx, []string{user})
	if err != nil {
		s.Line("Warning: the cluster could not be asked whether %s is a deleted user.", user)
	}
	if len(deleted) > 0 {
		return errDeleted(user)
	}
	return nil
}

// leaveOutDeleted lets the certificate of a deleted user expire. It still opens the port.
func (s *clusterSetup) leaveOutDeleted(ctx context.Context) {
	names := slices.DeleteFunc(s.dir.Clients(), func(n string) bool {
		return n == clusterdir.Admin
	})
	if len(names) == 0 {
		return
	}
	deleted, err := s.deletedAmong(ctx, names)
	if err != nil {
		s.Line("Warning: the cluster could not be asked for deleted users, so each client gets " +
			"new files.")
	}
	s.dir.DeletedClients = deleted
	for _, name := range deleted {
		s.Line("The user %s was deleted, and gets no new files. You can delete %s.", name,
			s.shell.Word(filepath.Dir(s.dir.ClientFiles(name).Cert)))
	}
}

// checkAddition makes sure that a client that exists loses no right, and that --read is true.
func (s *clusterSetup) checkAddition(ctx context.Context, c client.Auth, user, role string) error {
	r, err := c.RoleGet(ctx, role)
	if errors.Is(err, rpctypes.ErrRoleNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = c.UserGet(ctx, user)
	if errors.Is(err, rpctypes.ErrUserNotFound) {
		return errDeleted(user)
	}
	if err != nil {
		return err
	}
	for _, a := range s.accesses() {
		for _, p := range r.Perm {
			if !a.writes && p.PermType != client.PermRead && a.collides(rangeOf(p)) {
				return fmt.Errorf("the user %s may already write the keys of %s, and this command "+
					"takes no right away. To see its permissions:%s", user, a.prefix,
					s.withSettings("cairn role get "+role))
			}
		}
	}
	return nil
}

// checkUnused makes sure that a new certificate gets only the prefixes, and that the certificate
// of a deleted user stays useless. It accepts what an earlier try has left.
func (s *clusterSetup) checkUnused(ctx context.Context, c client.Auth, user, role string) error {
	u, noUser := c.UserGet(ctx, user)
	if noUser != nil && !errors.Is(noUser, rpctypes.ErrUserNotFound) {
		return noUser
	}
	more := fmt.Errorf("the user %s has other permissions: choose another name, "+
		"or leave out --prefix for a certificate with all of them", user)
	if noUser == nil && len(u.Roles) > 0 && !slices.Equal(u.Roles, []string{role}) {
		return more
	}
	r, err := c.RoleGet(ctx, role)
	switch {
	case errors.Is(err, rpctypes.ErrRoleNotFound):
		return nil
	case err != nil:
		return err
	case noUser != nil:
		return errDeleted(user)
	}
	for _, p := range r.Perm {
		// The role also serves older certificates, which must neither gain nor lose a right.
		if !slices.ContainsFunc(s.accesses(), func(a access) bool { return a.gives(p) }) {
			return more
		}
	}
	return nil
}
