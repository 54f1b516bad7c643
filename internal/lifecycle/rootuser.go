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
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// ownAuthRevision is the revision of a table of users in which only enableAuth has made changes.
const ownAuthRevision = 4

// authFacts decide what a password for root does. All but the last two are replicated.
type authFacts struct {
	enabled   bool
	turnedOff bool // by "auth disable"
	prepared  bool // an operator has set up root and others here, but has not run "auth enable"
	edited    bool // root has its role, and somebody else than enableAuth has changed the users
	used      bool // a client has written to the store, or may be reading it

	firstStart bool // of restored data that have users
	onlyIfNew  bool // the password is that of ETCD_ROOT_PASSWORD
}

func authFactsOf(v *machine.View, id cluster.ID, firstStart, onlyIfNew bool) authFacts {
	// root is no sign of a client, because enableAuth may have been interrupted.
	hasOthers := slices.ContainsFunc(slices.Concat(v.Auth.Users(), v.Auth.Roles()),
		func(name string) bool { return name != auth.Root })
	written := v.KV.Rev() > 1 || v.Tree.Used() || v.Leases.Len() > 0 || hasOthers
	root, hasRoot := v.Auth.User(auth.Root)
	rootHasRole := hasRoot && slices.Contains(root.Roles, auth.Root)
	restored := v.History != nil && v.History.Kind == history.Restored

	return authFacts{
		enabled:   v.Auth.Enabled,
		turnedOff: v.Auth.TurnedOff,
		prepared:  rootHasRole && hasOthers && !restored,
		edited:    rootHasRole && v.Auth.Revision > ownAuthRevision,
		used:      written || hasServed(v, id),

		firstStart: firstStart,
		onlyIfNew:  onlyIfNew,
	}
}

// hasServed reports whether the cluster is known to be past its first start. Clients that only read
// or watch leave no trace of their own.
func hasServed(v *machine.View, id cluster.ID) bool {
	switch {
	case v.History == nil: // a new cluster gets its history before its version; an etcd has none
		return v.Cluster.Version() != ""
	case v.History.Kind == history.Upgraded:
		return true
	}

	// The ID is made from the first members, and only a cluster that serves admits others. But an
	// operator can force a member to go on alone.
	members := v.Cluster.Members()
	return len(members) > 1 && cluster.ClusterID(members) != id
}

// decideAuth returns whether the member turns authentication on, or why that stays off.
func decideAuth(f authFacts) (turnOn bool, whyOpen string) {
	switch {
	case f.enabled:
		return false, ""
	case f.turnedOff:
		return false, `somebody has run "auth disable"`
	case f.prepared, f.edited && !f.firstStart:
		// Clients may rely on the open cluster, and root may have another password.
		return false, `somebody has set up the users, but has not run "auth enable"`
	case f.used && f.onlyIfNew:
		return false, "ETCD_ROOT_PASSWORD closes only a new cluster"
	}
	return true, ""
}

// checkUsers is the gate for a member with a password for root. The member turns authentication
// on itself, because a later step of an installation may never run.
func (m *Member) checkUsers(ctx context.Context) error {
	facts := authFactsOf(m.Host.View(), m.Host.ClusterID(), m.start.firstStart,
		m.Config.KeepsOpenStore())
	turnOn, whyOpen := decideAuth(facts)
	if whyOpen != "" {
		m.Log.Warn("authentication stays off in spite of the password for root. When all clients "+
			`have users, run "cairn ctl auth enable --create-root"`, "reason", whyOpen)
	}
	if !turnOn {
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
