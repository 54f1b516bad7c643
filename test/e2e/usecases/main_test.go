//go:build e2e && linux

package usecases

import (
	"flag"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"

	// This import is not used. It makes go test run again when the server has changed, instead of
	// taking the result from its cache.
	_ "github.com/cairn-kv/cairn"
)

var seed = flag.Uint64("seed", 1, "the seed of the clients and the faults")

// random returns the nth of several sequences of random numbers.
func random(n int) *rand.Rand { return rand.New(rand.NewPCG(*seed, uint64(n))) }

func TestMain(m *testing.M) {
	flag.Parse()
	if spec := os.Getenv("CAIRN_ECHO_SERVER"); spec != "" {
		echoServer(spec)
		return
	}
	if os.Getenv("CAIRN_HOLDER") != "" {
		goHolder(flag.Arg(0), flag.Arg(1))
		return
	}
	os.Exit(process.Main(m))
}

// command is a running etcdctl.
type command struct {
	*exec.Cmd
	t   testing.TB
	out *process.Output
	end chan struct{}
}

// ctl starts the server's etcdctl with the addresses of all members of a group.
func ctl(t testing.TB, g *process.Group, args ...string) *command {
	t.Helper()
	var urls []string
	for _, m := range g.Members {
		urls = append(urls, m.URL())
	}
	c := &command{t: t, out: &process.Output{}, end: make(chan struct{})}
	c.Cmd = exec.Command(process.Binary,
		append([]string{"ctl", "--endpoints", strings.Join(urls, ",")}, args...)...)
	c.Env = append(os.Environ(), "ETCDCTL_API=3")
	c.Stdout, c.Stderr = c.out, c.out
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, c.Start())
	go func() {
		_ = c.Wait()
		close(c.end)
	}()
	t.Cleanup(func() { c.stop(syscall.SIGKILL) })
	return c
}

func (c *command) stop(s syscall.Signal) {
	_ = c.Process.Signal(s)
	<-c.end
}

// says waits until the command has printed a text.
func (c *command) says(text string) {
	c.t.Helper()
	c.out.Await(c.t, text)
}

// run runs etcdctl to its end and returns what it printed.
func run(t testing.TB, g *process.Group, args ...string) string {
	t.Helper()
	c := ctl(t, g, args...)
	select {
	case <-c.end:
	case <-time.After(testtime.Patience):
		t.Fatalf("%v does not end", args)
	}
	require.Zero(t, c.ProcessState.ExitCode(), "%v: %s", args, c.out)
	return strings.TrimSuffix(c.out.String(), "\n")
}

func get(t testing.TB, c *clientv3.Client, k string,
	opts ...clientv3.OpOption) *clientv3.GetResponse {
	t.Helper()
	r, err := c.Get(testtime.Context(t), k, opts...)
	require.NoError(t, err)
	return r
}

func grant(t testing.TB, c *clientv3.Client, ttl int64) clientv3.LeaseID {
	t.Helper()
	r, err := c.Grant(testtime.Context(t), ttl)
	require.NoError(t, err)
	return r.ID
}
