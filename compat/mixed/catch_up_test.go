package mixed

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
)

// A cairn with a large database sends entries from its disk, in messages that raft has not made.
func TestEtcdCatchesUpWithoutASnapshot(t *testing.T) {
	x := begin(t, nil, func(p process.Program) []string {
		// On a busy machine, a leader can store a large value a second later than its followers. It
		// must not step down for that, because an election beside an etcd can fail a write.
		return slices.Concat(fewEntries(p), patientCairns(p), []string{"--log-level", "info"})
	}, cairnProgram, oldEtcdProgram, etcdProgram)
	x.lead(0)
	value := make([]byte, 1<<20)
	for i := range 160 {
		_, _ = rand.Read(value)
		_, err := pb.NewKVClient(x.conns[0]).Put(x.ctx(),
			&pb.PutRequest{Key: fmt.Append(nil, "~large", i), Value: value})
		check(t, err)
	}
	x.agree()
	snapshots := func() int {
		b, err := os.ReadFile(x.members[0].LogFile())
		check(t, err)
		return strings.Count(string(b), "sent database snapshot")
	}
	before := snapshots()
	for _, etcd := range []int{1, 2} {
		x.lead(0)
		x.fallBehind(mathrand.New(mathrand.NewPCG(1, uint64(etcd))), etcd)
	}
	if n := snapshots() - before; n > 0 {
		t.Fatalf("the etcds have received %d snapshots", n)
	}
}
