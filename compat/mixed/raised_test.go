package mixed

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/compat/process"
)

// restoreRaised gives all etcds a backup of their cluster, as the runbooks of Kubernetes do.
func (x *mix) restoreRaised() {
	file := filepath.Join(x.t.TempDir(), "backup.db")
	run(x.t, "ctl", "--endpoints", x.members[0].Addr, "snapshot", "save", file)
	for _, m := range x.members {
		check(x.t, m.Kill())
	}
	for _, m := range x.members {
		check(x.t, os.RemoveAll(m.DataDir()))
		check(x.t, snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{SnapshotPath: file,
			Name: m.Name(), OutputDataDir: m.DataDir(), PeerURLs: []string{m.PeerURL()},
			InitialCluster: m.Initial(), InitialClusterToken: "raised",
			RevisionBump: 1_000_000, MarkCompacted: true}))
		check(x.t, m.Spawn())
	}
	x.conns, x.ids = nil, nil
	for _, m := range x.members {
		x.connect(m)
	}
}

// compactNow compacts at the present revision, and waits until all members have done it.
func (x *mix) compactNow() {
	_, err := pb.NewKVClient(x.conns[0]).Compact(x.ctx(),
		&pb.CompactionRequest{Revision: x.revision(), Physical: true})
	check(x.t, err)
	x.agree()
}

// The record of a raised revision stays in the hash of an etcd for ever.
func TestAnEtcdThatWasRestoredWithARaisedRevisionMoves(t *testing.T) {
	t.Parallel()
	checksAtStart := func(p process.Program) []string {
		return []string{"--feature-gates", "InitialCorruptCheck=true"}
	}
	x := begin(t, nil, checksAtStart, etcdProgram, etcdProgram, etcdProgram)
	r := rand.New(rand.NewPCG(1, 1))
	for range 2 {
		x.write(r, 50, 0, 1, 2)
		x.agree()
		x.restoreRaised()
	}
	x.write(r, 50, 0, 1, 2)
	x.takeOver(0)
	x.restart(1) // an etcd refuses to start beside another hash
	x.write(r, 50, 0, 1, 2)
	x.takeOver(2)
	x.write(r, 50, 0, 1, 2)
	x.compactNow()

	// Without any key, the record also changes which compacted records count.
	_, err := pb.NewKVClient(x.conns[0]).DeleteRange(x.ctx(),
		&pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	check(t, err)
	x.agree()
	x.compare(x.revision())

	x.takeOver(1)
	x.write(r, 50, 0, 1, 2)
	x.goBack(etcdProgram, "3.7")
}
