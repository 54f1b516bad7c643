package mixed

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
)

// moveToNewMachine has the command replace the only etcd, and returns its output.
func (x *mix) moveToNewMachine() string {
	m, err := process.Joining(cairnProgram, x.t.TempDir(), "new", x.members)
	check(x.t, err)
	m.Args = append(m.Args, "--advertise-client-urls", "http://"+m.Addr)
	next, end := x.migrate("--new", "new="+m.PeerURL())
	for line := next(); line != io.EOF.Error(); line = next() {
		if strings.HasPrefix(line, "Waiting for member") {
			check(x.t, m.Spawn())
			x.t.Cleanup(func() { _ = m.Kill() })
		}
	}
	return end()
}

func TestAnEtcdStaysIfItsReplacementHasOtherData(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, allEntries, etcdProgram)
	x.falsify(0) // the new member reads the log, which has the right value
	check(t, x.members[0].Start(x.ctx()))
	x.reconnect(0)
	out := x.moveToNewMachine()
	require.Contains(t, out, "Do not go on")
	require.NotContains(t, out, "removed from cluster")
	_, err := pb.NewKVClient(x.conns[0]).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
	require.NoError(t, err)
}

// For the revision of a compaction, a member tells the hash from before it, until it restarts.
func TestAClusterMovesWithoutAWriteSinceItsCompaction(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, allEntries, etcdProgram, etcdProgram, etcdProgram)
	x.write(rand.New(rand.NewPCG(1, 1)), 50, 0)
	_, err := pb.NewKVClient(x.conns[0]).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
	check(t, err)
	x.compactNow()
	x.members[0].Program = cairnProgram
	x.restart(0)
	next, end := x.migrate()
	for line := next(); line != io.EOF.Error() && !stepOfMigration.MatchString(line); {
		line = next()
	}
	require.Contains(t, end(), "Step 1 of 2")
}
