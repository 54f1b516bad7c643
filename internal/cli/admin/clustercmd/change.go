package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/cli/admin/clusterdir"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// setupWithin is long enough for members that are just starting.
const setupWithin = 30 * time.Second

// asAdmin calls f with a connection to the cluster of the directory.
func (s *clusterSetup) asAdmin(
	ctx context.Context, f func(context.Context, *client.Client) error,
) (err error) {
	cfg := client.Config{Log: slog.New(slog.DiscardHandler)}
	if cfg.Endpoints, err = s.dir.Endpoints(); err != nil {
		return err
	}
	for _, m := range s.dir.Folders() { // after a recovery, a former spare may be the only member
		if s.dir.IsSpare(m.Name) && !slices.Contains(cfg.Endpoints, m.ClientURL()) {
			cfg.Endpoints = append(cfg.Endpoints, m.ClientURL())
		}
	}
	if cfg.TLS, err = s.dir.ClientFiles(clusterdir.Admin).Config(); err != nil {
		return err
	}
	c, err := frame.Dial(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(ctx, setupWithin)
	defer cancel()
	if err = f(ctx, c); err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w\nStart all members, and run the command again. "+
			"To find the cause:%s", frame.WithReason(c, err), s.withSettings("cairn doctor"))
	}
	return err
}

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
// with the user's name may exist, and belong to others.
func (s *clusterSetup) grant(ctx context.Context, user, password string) error {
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
		if err := s.checkUnused(ctx, c, user, role); err != nil {
			return err
		}
		if err := ensureUser(ctx, c, user, password, role); err != nil {
			return err
		}
		for _, a := range s.accesses() {
			permission, verbs := a.permission()
			// "run" writes the records of the services below the prefix, and CI reads them.
			for _, p := range []string{a.prefix, keylayout.RecordRoot + a.prefix} {
				end := client.GetPrefixRangeEnd(p)
				if _, err := c.RoleGrantPermission(ctx, role, p, end, permission); err != nil {
					return err
				}
			}
			s.Line("The role %s lets the user %s %s the prefix %q.", role, user, verbs, a.prefix)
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

// checkNotDeleted knows a deleted user by the role that it has left. It waits only briefly, because
// a certificate can be made before the cluster runs.
func (s *clusterSetup) checkNotDeleted(ctx context.Context, user string) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	deleted := false
	if err := s.asAdmin(ctx, func(ctx context.Context, c *client.Client) error {
		_, err := c.UserGet(ctx, user)
		if errors.Is(err, rpctypes.ErrUserNotFound) {
			_, err = c.RoleGet(ctx, rolePrefix+user)
			deleted = err == nil
		}
		return err
	}); err != nil && !errors.Is(err, rpctypes.ErrRoleNotFound) {
		s.Line("Warning: the cluster could not be asked whether %s is a deleted user.", user)
	}
	if deleted {
		return errDeleted(user)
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

func (s *clusterSetup) addSpare(
	m clusterdir.Member, others []clusterdir.Member, all []*pb.Member,
) error {
	voters := slices.DeleteFunc(others, func(o clusterdir.Member) bool {
		return slices.ContainsFunc(all, func(x *pb.Member) bool {
			return x.IsLearner && x.Name == o.Name
		})
	})
	inherited, err := s.dir.AddSpare(m, voters)
	if err != nil {
		return err
	}
	s.Line("Wrote the spare %s. It replaces a voter that is silent for 10 minutes.", m.Name)
	s.tellInherited(m, inherited)
	s.tellExpiry()
	s.tellStart(m)
	return nil
}

func (s *clusterSetup) add(ctx context.Context, _ []string) error {
	if len(s.members) != 1 {
		return errors.New("add one member at a time: --member NAME=HOST")
	}
	m, err := clusterdir.ParseMember(s.members[0])
	if err != nil {
		return err
	}
	return s.asAdmin(ctx, func(ctx context.Context, c *client.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		others, err := s.membersBeside(m, list.Members)
		if err != nil {
			return err
		}
		if s.spare {
			err = s.addSpare(m, others, list.Members)
		} else {
			err = s.addVoter(ctx, c, m, others, len(others) == len(list.Members))
		}
		if err != nil {
			return err
		}
		if err := s.dir.AddEndpoint(m); err != nil {
			return err
		}
		s.keepCurrent(ctx, c, "")
		s.Line("\nThen give your clients the endpoint %s, and read your settings again:", m.ClientURL())
		s.Line("%s", s.loadSettings())
		return nil
	})
}

// addVoter announces the member to the cluster if it is new there.
func (s *clusterSetup) addVoter(
	ctx context.Context, c *client.Client, m clusterdir.Member, others []clusterdir.Member,
	isNew bool,
) error {
	var commit func() error
	if isNew {
		commit = func() error { return addLearner(ctx, c, m.PeerURL()) }
	}
	inherited, err := s.dir.AddMember(m, others, commit)
	if err != nil {
		return err
	}
	s.Line("Added %s. It votes as soon as it has all data.", m.Name)
	s.tellInherited(m, inherited)
	s.tellExpiry()
	s.tellStart(m)
	if len(others) == 1 { // until its machine has the new list, a single lost disk would be enough
		return s.dir.EndFounding(others[0])
	}
	return nil
}

// startedMember fails for a member that has not published its name and its address.
func startedMember(listed *pb.Member) (clusterdir.Member, error) {
	return clusterdir.ParseMember(listed.Name + "=" +
		strings.TrimPrefix(cmp.Or(listed.ClientURLs...), "https://"))
}

// membersBeside leaves out m if an earlier try, or "member replace", has added it already.
func (s *clusterSetup) membersBeside(
	m clusterdir.Member, all []*pb.Member,
) (others []clusterdir.Member, _ error) {
	for _, listed := range all {
		remove := s.withSettings(fmt.Sprintf("cairn member remove %x", listed.ID))
		if len(listed.ClientURLs) == 0 {
			if slices.Equal(listed.PeerURLs, []string{m.PeerURL()}) {
				continue
			}
			if listed.Name != "" { // only autopilot adds a member with its name
				return nil, fmt.Errorf("%s is just joining: run the command again when this "+
					"shows it as a follower:%s", listed.Name, s.withSettings("cairn status"))
			}
			return nil, fmt.Errorf("the member at %s has not started yet: start it, or run:%s",
				strings.Join(listed.PeerURLs, ","), remove)
		}
		if listed.Name == m.Name {
			return nil, fmt.Errorf("%s is a member already: choose another name. If it is lost, "+
				"first run:%s", m.Name, remove)
		}
		o, err := startedMember(listed)
		if err != nil {
			return nil, err
		}
		o.PeerURLs = listed.PeerURLs
		others = append(others, o)
	}
	return others, nil
}

// addLearner waits while the cluster does not count a member that has just started.
func addLearner(ctx context.Context, c *client.Client, url string) error {
	for {
		_, err := c.MemberAddAsLearner(etcdctl.AutoPromote(ctx), []string{url})
		early := errors.Is(err, rpctypes.ErrUnhealthy) ||
			errors.Is(err, rpctypes.ErrTooManyLearners)
		if !early || clock.Sleep(ctx, 300*time.Millisecond) != nil {
			return err
		}
	}
}
