package mixed

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
)

// Patroni refuses each response whose term is below the highest one that it has seen with this
// cluster ID. A restore with the old settings keeps the ID.
func TestARestoreWithARaisedRevisionRaisesTheTerm(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			x := start(t, slices.Repeat([]process.Program{cairnProgram}, size)...)
			var seen *pb.ResponseHeader
			startAndAsk := func() {
				x.startAll()
				for _, conn := range x.conns {
					r, err := pb.NewKVClient(conn).Put(x.ctx(), &pb.PutRequest{Key: []byte("k")})
					check(t, err)
					require.GreaterOrEqual(t, r.Header.RaftTerm, seen.GetRaftTerm())
					require.True(t, seen == nil || seen.ClusterId == r.Header.ClusterId)
					seen = r.Header
				}
			}
			for range 2 {
				file := filepath.Join(t.TempDir(), "backup.db")
				run(t, "ctl", "--endpoints", x.members[0].Addr, "snapshot", "save", file)
				x.killAll() // the backup does not know of the next election
				startAndAsk()
				x.killAll()
				for _, m := range x.members {
					check(t, os.RemoveAll(m.DataDir()))
					run(t, "restore", file, "--data-dir", m.DataDir(), "--name", m.Name(),
						"--initial-cluster", m.Initial(), "--initial-advertise-peer-urls", m.PeerURL(),
						"--bump-revision", "1000000000", "--mark-compacted")
				}
				startAndAsk()
			}
			x.agree()
			for _, m := range x.members {
				m.Args = nil // etcd 3.7 does not know --enable-v2
			}
			x.goBack(etcdProgram, "3.7")
			x.killAll()
			startAndAsk()
		})
	}
}

func (x *mix) killAll() {
	for _, m := range x.members {
		check(x.t, m.Kill())
	}
}

// startAll starts all members, which may have new IDs.
func (x *mix) startAll() {
	x.t.Helper()
	for _, m := range x.members {
		check(x.t, m.Spawn())
	}
	x.conns, x.ids = nil, nil
	for _, m := range x.members {
		x.connect(m)
	}
}
