//go:build e2e && linux

package network

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var transferMB = flag.Int("transfer-mb", 50, "the size of the values in a snapshot")

// BenchmarkTransferSpeed measures how fast a member gets a large state.
func BenchmarkTransferSpeed(b *testing.B) {
	for _, kind := range []string{"idle", "busy"} {
		b.Run(kind, func(b *testing.B) { transferSpeed(b, kind) })
	}
}

// farBehind returns a cluster with a member that is down, and needs a snapshot of mb megabytes.
// Each value has size bytes.
func farBehind(t testing.TB, mb, size int) (s *scene, lead, behind *process.Member) {
	s = newScene(t, "--snapshot-catchup-entries", "50", "--quota-backend-bytes", "-1")
	lead = s.Leader()
	behind = s.Others(lead)[0]
	behind.Kill()
	away(t, behind)
	hurry(t)
	value, random := make([]byte, size), rand.NewChaCha8([32]byte{})
	for i := range mb * 10 {
		ops := make([]clientv3.Op, 100_000/size)
		for k := range ops {
			_, _ = random.Read(value)
			ops[k] = clientv3.OpPut(fmt.Sprintf("large/%08d/%02d", i, k), string(value))
		}
		_, err := s.outside[lead].Txn(testtime.Context(t)).Then(ops...).Commit()
		require.NoError(t, err)
	}
	return s, lead, behind
}

func (s *scene) awaitSnapshot(m *process.Member) {
	m.Out.Await(s.t, "installed a snapshot")
	s.outside[m] = s.Connect(m) // after a long outage, the old client waits minutes to reconnect
}

func transferSpeed(t testing.TB, kind string) {
	s, lead, behind := farBehind(t, *transferMB, 1000)
	time.Sleep(2 * time.Second) // real time: a benchmark lets background work end
	join := func() {
		began := time.Now()
		behind.Launch()
		s.awaitSnapshot(behind)
		behind.Await()
		_, err := behind.Connect().Get(testtime.Context(t), "large") // linearizable
		require.NoError(t, err)
		took := time.Since(began)
		measured(t, "transfer, "+kind+": from the start until the member serves", 0, took)
		t.Logf("%.0f MB of values per second", float64(*transferMB)/took.Seconds())
	}
	if kind == "idle" {
		join()
	} else {
		// real time: the length of a measurement
		before := s.rate(lead, func() { time.Sleep(3 * time.Second) })
		measured(t, "transfer: p99 of puts before", 0, percentile(before, .99))
		measured(t, "transfer: p99 of puts meanwhile", 0, percentile(s.rate(lead, join), .99))
	}
	logSnapshots(t, lead, behind)
	require.Equal(t, 1, strings.Count(behind.Out.String(), "installed a snapshot"))
	s.end()
}

// A member that is killed with half of a snapshot gets another one.
func TestTransferBeginsAnew(t *testing.T) {
	s, lead, behind := farBehind(t, *transferMB, 10_000)
	all := int64(*transferMB) * 1e6
	partial := filepath.Join(behind.Dir, "member", "db-partial.tmp")
	if err := s.net.Limit(behind, all/5); err != nil {
		process.SkipUnfit(t, "the kernel cannot limit a link: %v", err)
	}
	behind.Launch()
	testtime.Until(t, "half of the snapshot", func() bool { return bytesIn(partial) > all/2 })
	behind.Signal(syscall.SIGSTOP)
	c := s.outside[lead]
	deleted, err := c.Delete(testtime.Context(t), "large/00000003/", clientv3.WithPrefix())
	require.NoError(t, err)
	_, err = c.Compact(testtime.Context(t), deleted.Header.Revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	behind.Kill()
	behind.Launch()
	s.awaitSnapshot(behind)
	behind.Await()
	s.end()

	require.NoDirExists(t, partial)
	logSnapshots(t, behind)
}

func bytesIn(dir string) (n int64) {
	files, _ := os.ReadDir(dir) // it may not exist yet
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			n += info.Size()
		}
	}
	return n
}

func logSnapshots(t testing.TB, members ...*process.Member) {
	for _, m := range members {
		for line := range strings.Lines(m.Out.String()) {
			if strings.Contains(line, "snapshot\"") {
				t.Log(strings.TrimSpace(line))
			}
		}
	}
}
