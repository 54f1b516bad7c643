//go:build e2e

package security

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func setRootPassword(password string, members ...*process.Member) {
	for _, m := range members {
		m.Env = []string{"CAIRN_ROOT_PASSWORD=" + password}
	}
}

func withRootPassword(c *clientv3.Config) { c.Username, c.Password = "root", rootPassword }

// readLocally needs no quorum. It has no user, and does not retry.
func readLocally(t *testing.T, m *process.Member) error {
	t.Helper()
	// A starting member answers only cairn's client.
	conn, err := client.New(client.Config{Endpoints: []string{m.Client}, MaxUnaryRetries: 1})
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	q := &pb.RangeRequest{
		Key:          []byte("secret"),
		Serializable: true,
	}
	_, err = client.RetryKVClient(conn).Range(testtime.Context(t), q)
	return rpctypes.Error(err)
}

func TestMembersWithARootPasswordAreNeverOpen(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--bcrypt-cost", "4")
	_, err := g.Members[0].Connect().Put(testtime.Context(t), "secret", treasure)
	require.NoError(t, err)
	for _, m := range g.Members {
		m.Stop()
	}

	setRootPassword(rootPassword, g.Members...)
	first := g.Members[0]
	first.Launch()
	require.ErrorContains(t, readLocally(t, first), "waiting for 1 more of 3 members")
	g.Members[1].Launch()
	g.Members[2].Launch()
	for _, m := range g.Members {
		m.Await()
		require.ErrorIs(t, readLocally(t, m), rpctypes.ErrUserEmpty)
	}

	// A member never changes the password.
	first.Stop()
	setRootPassword("another", first)
	first.Start()
	got, err := first.Connect(withRootPassword).Get(testtime.Context(t), "secret")
	require.NoError(t, err)
	require.Equal(t, treasure, string(got.Kvs[0].Value))
}

func TestAMemberWithABadRootPasswordStaysClosed(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	initial := []string{"--initial-cluster", "a=" + m.PeerURL()}
	setRootPassword("", m)
	require.Contains(t, m.Refusal(initial...), "CAIRN_ROOT_PASSWORD is empty")

	setRootPassword(strings.Repeat("x", 73), m)
	m.Launch(initial...)
	testtime.Until(t, "the reason", func() bool {
		_, body, _ := m.Page("/readyz", testtime.Patience)
		return strings.Contains(body, "cannot turn authentication on")
	})
	require.ErrorContains(t, readLocally(t, m), "cannot turn authentication on")
}

func TestOnlyTheFirstStartNeedsTheFileWithTheRootPassword(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	m := process.NewMember(t, "a")
	m.Env = []string{"CAIRN_ROOT_PASSWORD_FILE=" + file}
	waits := func(reason string) {
		t.Helper()
		testtime.Until(t, reason, func() bool {
			_, body, _ := m.Page("/readyz", testtime.Patience)
			return strings.Contains(body, reason)
		})
		require.ErrorContains(t, readLocally(t, m), "cannot turn authentication on")
	}
	m.Launch("--initial-cluster", "a="+m.PeerURL(), "--bcrypt-cost", "4")
	waits("no such file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	waits("is empty")
	require.NoError(t, os.WriteFile(file, []byte(rootPassword+"\n"), 0o600))
	m.Await()
	require.ErrorIs(t, readLocally(t, m), rpctypes.ErrUserEmpty)

	m.Stop()
	require.NoError(t, os.Remove(file))
	m.Start()
	require.ErrorIs(t, readLocally(t, m), rpctypes.ErrUserEmpty)
	_, err := m.Connect(withRootPassword).Get(testtime.Context(t), "secret")
	require.NoError(t, err)
	_, err = m.Connect().Authenticate(testtime.Context(t), "root", rootPassword+"\n")
	require.NoError(t, err, "the jobs of the chart send all bytes of the secret")
}

func TestOnlyARestoreUndoesAuthDisable(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	initial := []string{"--initial-cluster", "a=" + m.PeerURL(), "--bcrypt-cost", "4"}
	ctx := testtime.Context(t)

	// A crash can leave this state, and so can another member that is just turning it on.
	m.Start(initial...)
	c := m.Connect()
	_, err := c.UserAdd(ctx, "root", rootPassword)
	require.NoError(t, err)
	_, err = c.RoleAdd(ctx, "root")
	require.NoError(t, err)
	_, err = c.UserGrantRole(ctx, "root", "root")
	require.NoError(t, err)
	m.Stop()
	setRootPassword(rootPassword, m)
	m.Start()
	require.ErrorIs(t, readLocally(t, m), rpctypes.ErrUserEmpty)

	_, err = m.Connect(withRootPassword).RoleAdd(ctx, "app")
	require.NoError(t, err)
	_, err = m.Connect(withRootPassword).AuthDisable(ctx)
	require.NoError(t, err)
	m.Kill()
	m.Start()
	require.NoError(t, readLocally(t, m))
	require.Contains(t, m.Out.String(), "authentication stays off")

	restoreOwnBackup(t, m)
	m.Start()
	require.ErrorIs(t, readLocally(t, m), rpctypes.ErrUserEmpty)
}

// restoreOwnBackup stops the member "a" of an open cluster, and replaces its data with a backup.
func restoreOwnBackup(t *testing.T, m *process.Member) {
	t.Helper()
	backup := filepath.Join(t.TempDir(), "backup.db")
	run := func(args ...string) {
		t.Helper()
		command := exec.CommandContext(testtime.Context(t), process.Binary, args...)
		out, err := command.CombinedOutput()
		require.NoError(t, err, string(out))
	}
	run("ctl", "--endpoints", m.Client, "snapshot", "save", backup)
	m.Stop()
	require.NoError(t, os.RemoveAll(m.Dir))
	run("restore", backup, "--data-dir", m.Dir, "--name", "a",
		"--initial-cluster", "a="+m.PeerURL(), "--initial-advertise-peer-urls", m.PeerURL())
}

func TestARestartLeavesARestoredClusterOpen(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	m.Start("--initial-cluster", "a="+m.PeerURL(), "--bcrypt-cost", "4")
	restoreOwnBackup(t, m)
	m.Start()

	ctx, c := testtime.Context(t), m.Connect()
	for _, user := range []string{"root", "app"} {
		_, err := c.UserAdd(ctx, user, "another password")
		require.NoError(t, err)
		_, err = c.RoleAdd(ctx, user)
		require.NoError(t, err)
		_, err = c.UserGrantRole(ctx, user, user)
		require.NoError(t, err)
	}
	m.Stop()

	setRootPassword(rootPassword, m)
	m.Start()
	require.NoError(t, readLocally(t, m))
	require.Contains(t, m.Out.String(), "authentication stays off")
}

// Earlier releases ignore ETCD_ROOT_PASSWORD, so an upgrade must not lock their clients out. But a
// first start that has ended early must not leave the member open.
func TestBitnamisPasswordSparesOnlyAStoreThatWasUsed(t *testing.T) {
	t.Parallel()
	for used, want := range map[bool]error{false: rpctypes.ErrUserEmpty, true: nil} {
		m := process.NewMember(t, "a")
		m.Start("--initial-cluster", "a="+m.PeerURL())
		if used {
			_, err := m.Connect().Put(testtime.Context(t), "key", "value")
			require.NoError(t, err)
		}
		m.Stop()
		m.Env = []string{"CAIRN_DEFAULT_ETCD_DATA_DIR=" + m.Dir, "ETCD_ROOT_PASSWORD=secret"}
		m.Start()
		require.Equal(t, want, readLocally(t, m))
	}
}

func TestAJoinerClosesNoCluster(t *testing.T) {
	t.Parallel()
	a, b := process.NewMember(t, "a"), process.NewMember(t, "b")
	a.Start("--initial-cluster", "a="+a.PeerURL())
	ctx, c := testtime.Context(t), a.Connect()
	_, err := c.MemberAdd(ctx, []string{b.PeerURL()})
	require.NoError(t, err)

	b.Env = []string{"CAIRN_DEFAULT_ETCD_DATA_DIR=" + b.Dir, "ETCD_ROOT_PASSWORD=secret"}
	b.Start("--initial-cluster", "a="+a.PeerURL()+",b="+b.PeerURL(),
		"--initial-cluster-state", "existing")
	require.NoError(t, readLocally(t, b))
	require.Contains(t, b.Out.String(), "authentication stays off")
}

func TestTheHealthCheckOfTheManualWorksWithAndWithoutUsers(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/guide/install.md")
	require.NoError(t, err)
	_, check, _ := strings.Cut(string(page), "test: [CMD, etcd")
	check, _, _ = strings.Cut(check, "]")
	args := strings.Split(strings.ReplaceAll(check, `"`, ""), ", ")

	m := process.NewMember(t, "a")
	for _, env := range [][]string{nil, {"CAIRN_ROOT_PASSWORD=PASSWORD"}} {
		m.Env = env
		m.Start("--initial-cluster", "a="+m.PeerURL(), "--bcrypt-cost", "4")
		cmd := exec.CommandContext(testtime.Context(t), process.Binary, args...)
		cmd.Env = []string{"ETCDCTL_ENDPOINTS=" + m.Client}
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, string(out))
		require.Contains(t, string(out), "is healthy")
		m.Stop()
	}
}
