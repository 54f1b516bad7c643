package mixed

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/certs"
)

// Two members get certificates that the etcd accepts, and the other one of them does not.
func TestTheMoveStopsIfCairnMembersRefuseEachOther(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t, "ca")
	flags := func(name string) []string {
		pair := ca.Issue(t, name, []string{"127.0.0.1"})
		return []string{"--peer-cert-file", pair.Cert, "--peer-key-file", pair.Key,
			"--peer-trusted-ca-file", ca.File}
	}
	x := begin(t, flags("etcd"), allEntries, etcdProgram, etcdProgram, etcdProgram)
	out, end := x.migrate()
	for line := out(); line != io.EOF.Error(); line = out() {
		require.NotContains(t, line, "Step 3")
		step := stepOfMigration.FindStringSubmatch(line)
		if step == nil {
			continue
		}
		i := x.named(memberInStep.FindStringSubmatch(step[1])[1])
		m := x.members[i]
		m.Args = append(append(m.Args, flags("cairn")...), "--peer-cert-allowed-cn", "etcd")
		x.takeOver(i)
	}
	require.Regexp(t, "(?s)Step 2.*is not connected to.*Do not stop another member", end())
	for _, conn := range x.conns {
		_, err := pb.NewKVClient(conn).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
		require.NoError(t, err)
	}
}

func TestTheCheckWarnsOfUsers(t *testing.T) {
	x := start(t, etcdProgram)
	users := pb.NewAuthClient(x.conns[0])
	_, err := users.UserAdd(x.ctx(), &pb.AuthUserAddRequest{Name: "root", Password: "pw"})
	require.NoError(t, err)
	_, err = users.UserGrantRole(x.ctx(), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	require.NoError(t, err)
	_, err = users.AuthEnable(x.ctx(), &pb.AuthEnableRequest{})
	require.NoError(t, err)
	out, end := x.migrate("--check", "--user", "root:pw")
	for line := out(); line != io.EOF.Error(); line = out() {
		t.Log(line)
	}
	require.Regexp(t, "(?s)Warning: authentication is on.*The move is possible", end())
}
