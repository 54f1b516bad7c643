//go:build e2e

package usecases

import (
	"bytes"
	"context"
	"flag"
	"fmt"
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

	// This import is not used. It makes go test run again when the server has changed, instead of
	// taking the result from its cache.
	_ "github.com/cairn-kv/cairn"
)

var long = flag.Bool("long", false, "take longer times and more rounds")

const patience = process.Patience

var within = process.Within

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

// soon waits until f returns true.
func soon(t testing.TB, f func() bool, what string, args ...any) {
	t.Helper()
	for end := time.Now().Add(patience); !f(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", patience, fmt.Sprintf(what, args...))
		}
	}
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
	soon(c.t, func() bool {
		return strings.Contains(c.out.String(), text)
	}, "%q from %v, which has printed %q", text, c.Args[3:], c.out)
}

// run runs etcdctl to its end and returns what it printed.
func run(t testing.TB, g *process.Group, args ...string) string {
	t.Helper()
	c := ctl(t, g, args...)
	select {
	case <-c.end:
	case <-time.After(patience):
		t.Fatalf("%v does not end", args)
	}
	require.Zero(t, c.ProcessState.ExitCode(), "%v: %s", args, c.out)
	return strings.TrimSuffix(c.out.String(), "\n")
}

func put(t testing.TB, c *clientv3.Client, k, v string, opts ...clientv3.OpOption) int64 {
	t.Helper()
	r, err := c.Put(within(t, patience), k, v, opts...)
	require.NoError(t, err)
	return r.Header.Revision
}

func get(t testing.TB, c *clientv3.Client, k string,
	opts ...clientv3.OpOption) *clientv3.GetResponse {
	t.Helper()
	r, err := c.Get(within(t, patience), k, opts...)
	require.NoError(t, err)
	return r
}

func grant(t testing.TB, c *clientv3.Client, ttl int64) clientv3.LeaseID {
	t.Helper()
	r, err := c.Grant(within(t, patience), ttl)
	require.NoError(t, err)
	return r.ID
}

// events collects the events of a watch, each with the time of its arrival.
type events struct {
	t    testing.TB
	ch   chan event
	seen []event
}

type event struct {
	*clientv3.Event
	at time.Time
}

func (e event) String() string {
	b := bytes.NewBufferString(e.Type.String() + " " + string(e.Kv.Key))
	if e.Type == clientv3.EventTypePut {
		b.WriteString("=" + string(e.Kv.Value))
	}
	return b.String()
}

func follow(t testing.TB, c *clientv3.Client, prefix string, rev int64,
	opts ...clientv3.OpOption) *events {
	e := &events{t: t, ch: make(chan event, 300_000)}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	w := c.Watch(ctx, prefix, append([]clientv3.OpOption{clientv3.WithPrefix(),
		clientv3.WithRev(rev)}, opts...)...)
	go func() {
		for r := range w {
			for _, ev := range r.Events {
				e.ch <- event{ev, time.Now()}
			}
		}
	}()
	return e
}

// next returns the next event.
func (e *events) next() event {
	e.t.Helper()
	select {
	case ev := <-e.ch:
		e.seen = append(e.seen, ev)
		return ev
	case <-time.After(patience):
		e.t.Fatalf("no event after %v", e.seen)
		panic("unreachable")
	}
}

// none checks that no event comes for d.
func (e *events) none(d time.Duration) {
	e.t.Helper()
	select {
	case ev := <-e.ch:
		e.t.Fatalf("unexpected event: %v", ev)
	case <-time.After(d):
	}
}
