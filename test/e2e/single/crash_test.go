//go:build e2e && linux

package single

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

// reconnectSoon shortens the pause of a client after a failed connection.
func reconnectSoon(cfg *clientv3.Config) {
	const pause = 20 * time.Millisecond
	cfg.DialOptions = append(cfg.DialOptions, grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause},
		MinConnectTimeout: testtime.Patience,
	}))
}

// restartUnderLoad ends and starts the server several times. Each acknowledged write must survive
// with its revision, and watchers must get each change once and in order, also from the history.
func restartUnderLoad(t *testing.T, p server, rounds int, end func()) {
	l := workload.Start(t, workload.Config{OnlyNew: true, Think: 1})
	l.AddWatcher(workload.Etcd(p.Connect()))
	l.AddWatcher(workload.Etcd(p.Connect(), clientv3.WithPrevKV(), clientv3.WithFragment(),
		clientv3.WithProgressNotify()))
	var clients []string
	for i := range 5 {
		clients = append(clients, fmt.Sprint(i))
		c := workload.Etcd(p.Connect(reconnectSoon))
		for range 10 {
			l.Add(clients[i], c)
		}
	}
	for range rounds {
		l.GoesOn(100, clients...)
		end()
		p.Start()
	}
	l.GoesOn(100, clients...)
	c := workload.Etcd(p.Connect())
	l.Finish(c)
	late := l.Watch(t.Context(), c, l.Prefix, 2)
	require.NoError(t, late.Check(testtime.Context(t)))
	for i, e := range late.Events() {
		require.EqualValues(t, i+2, e.Kv.ModRevision, "the history has a gap")
	}
}

func TestNoAcknowledgedWriteIsLost(t *testing.T) {
	t.Parallel()
	kills := 4
	if *long {
		kills = 60
	}
	p := start(t)
	restartUnderLoad(t, p, kills, p.Kill)
	p.Stop()
}
