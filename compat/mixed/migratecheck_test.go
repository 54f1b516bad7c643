package mixed

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
)

// checkMove runs the check, which must succeed, and must leave no file behind.
func (x *mix) checkMove(args ...string) string {
	x.t.Helper()
	cmd := exec.CommandContext(x.ctx(), cairnProgram.Path, append([]string{"migrate", "cluster",
		"--check", "--endpoints", strings.Join(addresses(x.members), ",")}, args...)...)
	dir := x.t.TempDir()
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	out, err := cmd.CombinedOutput()
	require.NoError(x.t, err, "%s", out)
	left, err := os.ReadDir(dir)
	require.NoError(x.t, err)
	require.Empty(x.t, left)
	return string(out)
}

const proven = "(?s)have the same hash at revision.*The move is possible"

func TestTheCheckComparesASnapshot(t *testing.T) {
	for _, version := range []string{"3.4", "3.5", "3.6", "3.7"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			etcd := etcdProgram
			if version != "3.7" {
				process.NeedMatrix(t)
				etcd = etcdOf(t, version)
			}
			x, r := begin(t, nil, allEntries, etcd), rand.New(rand.NewPCG(1, 1))
			require.Regexp(t, proven, x.checkMove(), "a new cluster")
			x.write(r, 100, 0)
			require.Regexp(t, proven, x.checkMove())
			x.compactNow()
			require.Regexp(t, proven, x.checkMove(), "at the revision of a compaction")
			if version == "3.7" {
				x.restoreRaised()
				require.Regexp(t, proven, x.checkMove(), "after a restore")
			}
			l := startLoad(t, "load", addresses(x.members))
			x.write(r, 10, 0)
			require.Regexp(t, proven, x.checkMove(), "beside writers")
			l.stop()
		})
	}
}

func TestTheCheckFailsIfItMayNotCompare(t *testing.T) {
	t.Parallel()
	x := start(t, etcdProgram)
	users := pb.NewAuthClient(x.conns[0])
	for _, name := range []string{"root", "reader"} {
		_, err := users.UserAdd(x.ctx(), &pb.AuthUserAddRequest{Name: name, Password: "pw"})
		require.NoError(t, err)
	}
	_, err := users.UserGrantRole(x.ctx(), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	require.NoError(t, err)
	_, err = users.AuthEnable(x.ctx(), &pb.AuthEnableRequest{})
	require.NoError(t, err)
	out := x.fails("migrate cluster --check --user reader:pw", x.members...)
	require.Contains(t, out, "only a user with the role root may compare")
	require.NotContains(t, out, "The move is possible")
	require.Contains(t, x.checkMove("--user", "root:pw"), "with 0 keys, 2 users and 0 roles")
}
