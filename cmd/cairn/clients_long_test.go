//go:build long

package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
)

// streaming are the commands that run until somebody stops them.
var streaming = []string{"watch", "lock", "elect", "make-mirror", "browse"}

// arguments makes a command reach the server. DIR is a new folder, and SERVER the endpoint.
var arguments = map[string]string{
	"get": "k", "put": "k v", "del": "k", "compaction": "1", "move-leader": "m1",
	"lease grant": "9", "lease revoke": "1", "lease timetolive": "1",
	"lease keep-alive": "1 --once", "member add": "m2 --peer-urls http://SERVER",
	"member remove": "m1", "member update": "m1 --peer-urls http://SERVER", "member promote": "m1",
	"member replace": "m1 m2 --peer-urls http://SERVER --wait 1s", "member shrink": "--keep m1",
	"top": "--once", "snapshot save": "DIR/a.db", "backup": "DIR",
	"downgrade validate": "3.6", "downgrade enable": "3.6", "user add": "u:p", "user delete": "u",
	"user get": "u --detail", "user passwd": "u --interactive=false", "user grant-role": "u r",
	"user revoke-role": "u r", "role add": "r", "role delete": "r", "role get": "r",
	"role grant-permission": "r read k", "role revoke-permission": "r k",
	"limit set": "--prefix p --max-keys 1", "limit remove": "--prefix p",
	"check": "--against SERVER", "undo": "k --at rev:1 --yes", "history": "k",
	"dump": "k", "kube get": "cm/a", "kube history": "cm/a", "kube undo": "cm/a --yes",
	"load": "DIR/dump", "apply": "DIR k --yes", "render": "k DIR", "completion": "bash",
}

// clientCommands returns the paths of all commands that can ask a cluster.
func clientCommands() (paths []string) {
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		_, path, _ := strings.Cut(c.CommandPath(), " ")
		if (!c.HasSubCommands() || arguments[path] != "") && !c.Hidden {
			paths = append(paths, path)
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(etcdctlProgram("", nil, []string{"NAME"}).Describe())
	return paths
}

const commandTimeout = 3 * time.Second

// outcome is the result of a command at a server that stops to answer.
type outcome struct {
	code   int
	stderr string
	calls  int64
	waited time.Duration // from the first call without an answer to the end of the command
}

// runUntilHang runs a command at a server that answers only its first calls.
func runUntilHang(t *testing.T, answers int64, path string, more ...string) (o outcome) {
	synctest.Test(t, func(t *testing.T) {
		s := fakekv.StartOn(t, memnet.Listen)
		s.Set("k=v")
		urls := []string{"http://" + s.Addr}
		s.SetMembers(&pb.Member{ID: fakekv.MemberID, Name: "m1", PeerURLs: urls, ClientURLs: urls})
		var calls atomic.Int64
		var hung atomic.Pointer[time.Time]
		s.Hook = func(ctx context.Context, _ string, _ any) error {
			if calls.Add(1) <= answers {
				return nil
			}
			hung.CompareAndSwap(nil, new(time.Now()))
			<-ctx.Done()
			return ctx.Err()
		}
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "dump"),
			[]byte(`{"key":"L2E=","value":"/w=="}`+"\n"), 0o600))
		args := strings.NewReplacer("DIR", dir, "SERVER", s.Addr).Replace(arguments[path] +
			" --endpoints SERVER --command-timeout " + commandTimeout.String())
		p := etcdctlProgram("cairn "+path, append(strings.Fields(args), more...),
			strings.Fields(path))
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		var stderr lockedBuffer
		p.Context, p.Environ, p.Signals = ctx, []string{}, make(chan os.Signal)
		p.Stdin, p.Stdout, p.Stderr = strings.NewReader("\n"), new(lockedBuffer), &stderr
		p.DialOptions = []grpc.DialOption{grpc.WithContextDialer(memnet.Dial)}
		o.code = p.Run()
		if since := hung.Load(); since != nil {
			o.waited = time.Since(*since)
		}
		o.stderr, o.calls = stderr.String(), calls.Load()
	})
	return o
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// The server hangs at the first call of a command, then at the second, and so on.
func TestEachCommandEndsAtItsTimeout(t *testing.T) {
	for _, path := range clientCommands() {
		if slices.Contains(streaming, path) {
			continue
		}
		t.Run(path, func(t *testing.T) {
			for answers := range int64(12) {
				o := runUntilHang(t, answers, path)
				t.Logf("%d answers: %+v", answers, o)
				if o.calls <= answers {
					break
				}
				if path == "backup" && answers > 0 { // a download may be silent for a minute
					require.LessOrEqual(t, o.waited, 2*time.Minute, o.stderr)
					continue
				}
				// A command may try another call, and looks for the cause afterwards.
				require.LessOrEqual(t, o.waited, 4*commandTimeout, o.stderr)
				if answers == 0 {
					require.NotZero(t, o.code)
				}
			}
		})
	}
}

func TestNoCommandIgnoresAnArgumentSilently(t *testing.T) {
	for _, path := range clientCommands() {
		if path == "lock" || path == "queue retry" { // they use any number of them
			continue
		}
		t.Run(path, func(t *testing.T) {
			o := runUntilHang(t, 0, path, "one", "two", "three")
			if !strings.Contains(o.stderr, `Warning: the argument "three" is ignored`) {
				require.Zero(t, o.calls, o.stderr)
				require.Contains(t, []int{1, 128}, o.code, o.stderr)
			}
		})
	}
}
