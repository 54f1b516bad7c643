package lifecycle

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// rootCreated is the revision of a table in which only enableAuth has made changes. "auth enable"
// does not raise the revision, but "auth disable" does.
const rootCreated = 4

// turnedOff reports whether an operator has chosen to run without authentication. The alternative
// is that enableAuth is not complete.
func turnedOff(v *auth.View) bool {
	root, ok := v.User(auth.Root)
	return ok && slices.Contains(root.Roles, auth.Root) && v.Revision > rootCreated
}

// checkUsers is the gate for a member with a password for root. The member turns authentication
// on itself, because a later step of an installation may never run.
func (m *Member) checkUsers(ctx context.Context) error {
	v := m.Host.View()
	switch users := v.Auth; {
	case users.Enabled:
		return nil
	case !m.start.FirstTerm && turnedOff(users): // a restart must not lock the clients out
		m.Log.Warn(`authentication stays off, because root exists and the cluster has run ` +
			`before. To turn it on, run "cairn ctl auth enable"`)
		return nil
	case !m.start.FirstTerm && m.Config.KeepsOpenStore() && (v.KV.Rev() > 1 || v.Tree.Used()):
		m.Log.Warn("authentication stays off in spite of ETCD_ROOT_PASSWORD, because clients have " +
			"used this store without users. To turn it on, set CAIRN_ROOT_PASSWORD")
		return nil
	}
	// All members do this at once. After the first one has succeeded, the others are refused.
	if err := m.enableAuth(ctx); err != nil && !m.Host.View().Auth.Enabled {
		return fmt.Errorf("cannot turn authentication on: %w", err)
	}
	m.Log.Info("authentication is on now, because the member has a password for root")
	return nil
}

// rootPassword reads the file at each attempt, because a secret of Kubernetes may appear late.
func (m *Member) rootPassword() (string, error) {
	if m.Config.RootPassword != "" {
		return m.Config.RootPassword, nil
	}
	content, err := os.ReadFile(m.Config.RootPasswordFile)
	text := password.FromFile(content)
	if err == nil && text == "" {
		err = errors.New(m.Config.RootPasswordFile + " is empty")
	}
	if err != nil {
		return "", fmt.Errorf("CAIRN_ROOT_PASSWORD_FILE needs the password for root: %w", err)
	}
	return text, nil
}

// enableAuth proposes the commands of "auth enable --create-root". Each may have been done before.
func (m *Member) enableAuth(ctx context.Context) error {
	password, err := m.rootPassword()
	if err != nil {
		return err
	}
	hash, err := m.Passwords.Hash(ctx, password)
	if err != nil {
		return err
	}
	for _, step := range []struct {
		kind    wire.Kind
		request proto.Message
	}{
		{wire.KindAuthUserAdd, &pb.AuthUserAddRequest{
			Name:           auth.Root,
			HashedPassword: base64.StdEncoding.EncodeToString([]byte(hash)),
			Options:        &authpb.UserAddOptions{},
		}},
		{wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: auth.Root}},
		{wire.KindAuthUserGrantRole, &pb.AuthUserGrantRoleRequest{
			User: auth.Root,
			Role: auth.Root,
		}},
		{wire.KindAuthEnable, &pb.AuthEnableRequest{}},
	} {
		_, err := m.Host.ProposeMessage(ctx, step.kind, step.request)
		if err != nil && !errors.Is(err, wire.ErrUserAlreadyExist) &&
			!errors.Is(err, wire.ErrRoleAlreadyExist) {
			return err
		}
	}
	return nil
}
