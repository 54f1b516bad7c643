//go:build e2e && linux

package usecases

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestLockWithEtcdctl: one etcdctl holds a lock, and another one waits until the first one ends.
func TestLockWithEtcdctl(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	a := ctl(t, g, "lock", "res")
	testtime.Until(t, "A holds", func() bool {
		return strings.HasSuffix(a.out.String(), "\n\n")
	})
	require.Regexp(t, `^res/[0-9a-f]+\n\n$`, a.out.String())
	b := ctl(t, g, "lock", "res", "echo", "got it")
	testtime.Until(t, "B waits", func() bool {
		return len(get(t, c, "res/", clientv3.WithPrefix()).Kvs) == 2
	})
	require.Empty(t, b.out.String())
	a.stop(syscall.SIGINT)
	b.says("got it\n")
	<-b.end
	env := run(t, g, "lock", "res", "--", "sh", "-c", "echo $ETCD_LOCK_KEY $ETCD_LOCK_REV")
	require.Regexp(t, `^res/[0-9a-f]+ [1-9][0-9]*$`, env)

	a = ctl(t, g, "lock", "--ttl", "5", "res")
	testtime.Until(t, "A holds", func() bool {
		return strings.HasSuffix(a.out.String(), "\n\n")
	})
	b = ctl(t, g, "lock", "res", "echo", "got it")
	testtime.Until(t, "B waits", func() bool {
		return len(get(t, c, "res/", clientv3.WithPrefix()).Kvs) == 2
	})
	a.stop(syscall.SIGKILL)
	b.says("got it\n")
}

func TestElectionWithEtcdctl(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	candidates := func(name string) int {
		return len(get(t, c, name+"/", clientv3.WithPrefix()).Kvs)
	}

	var run []*command
	for i := range 3 {
		run = append(run, ctl(t, g, "elect", "search", fmt.Sprint("n", i+1)))
		testtime.Until(t, fmt.Sprintf("%d candidates", i+1),
			func() bool {
				return candidates("search") == i+1
			})
	}
	testtime.Until(t, "the first leads", func() bool {
		return strings.HasSuffix(run[0].out.String(), "\nn1\n")
	})
	require.Regexp(t, `^search/[0-9a-f]+\nn1\n$`, run[0].out.String())
	listener := ctl(t, g, "elect", "--listen", "search")
	listener.says("\nn1\n")
	require.Empty(t, run[1].out.String()+run[2].out.String())
	run[0].stop(syscall.SIGINT)
	run[1].says("\nn2\n")
	listener.says("\nn2\n")
	require.Empty(t, run[2].out.String())
}
