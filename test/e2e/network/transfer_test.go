//go:build linux

package network

import (
	"crypto/rand"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var transferMB = flag.Int("transfer-mb", 50, "the size of the values in TestTransferSpeed")

// How fast does a member get a large state? It needs one snapshot, also under steady writes.
func TestTransferSpeed(t *testing.T) {
	for _, kind := range []string{"idle", "busy"} {
		t.Run(kind, func(t *testing.T) { transferSpeed(t, kind) })
	}
}

func transferSpeed(t *testing.T, kind string) {
	s := newScene(t, "--snapshot-catchup-entries", "50", "--quota-backend-bytes", "-1")
	lead := s.Leader()
	behind := s.Others(lead)[0]
	behind.Kill()
	away(t, behind)
	hurry(t)
	value := make([]byte, 1000)
	for i := range *transferMB * 10 {
		ops := make([]clientv3.Op, 100)
		for k := range ops {
			_, _ = rand.Read(value)
			ops[k] = clientv3.OpPut(fmt.Sprintf("large/%08d/%02d", i, k), string(value))
		}
		_, err := s.outside[lead].Txn(within(t, patience)).Then(ops...).Commit()
		require.NoError(t, err)
	}
	time.Sleep(2 * time.Second) // let background work end
	join := func() {
		began := time.Now()
		behind.Launch()
		require.Eventually(t, func() bool {
			return strings.Contains(behind.Out.String(), "installed a snapshot")
		}, patience+time.Duration(*transferMB)*time.Second/10, 5*time.Millisecond)
		behind.Await()
		_, err := behind.Connect().Get(within(t, patience), "large") // linearizable
		require.NoError(t, err)
		took := time.Since(began)
		measured(t, "transfer, "+kind+": from the start until the member serves", 0, took)
		t.Logf("%.0f MB of values per second", float64(*transferMB)/took.Seconds())
	}
	if kind == "idle" {
		join()
	} else {
		before := s.rate(lead, func() { time.Sleep(3 * time.Second) })
		measured(t, "transfer: p99 of puts before", 0, percentile(before, .99))
		measured(t, "transfer: p99 of puts meanwhile", 0, percentile(s.rate(lead, join), .99))
	}
	for line := range strings.Lines(lead.Out.String() + behind.Out.String()) {
		if strings.Contains(line, "snapshot\"") {
			t.Log(strings.TrimSpace(line))
		}
	}
	require.Equal(t, 1, strings.Count(behind.Out.String(), "installed a snapshot"))
	s.end()
}
