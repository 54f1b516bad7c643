package connections

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
)

// sharedLink is the way to a server that all connections of a relay share.
type sharedLink struct {
	perByte time.Duration
	mu      sync.Mutex
	freeAt  time.Time
}

// Write waits until the link has carried p.
func (l *sharedLink) Write(p []byte) (int, error) {
	l.mu.Lock()
	wait := max(0, time.Until(l.freeAt)) + time.Duration(len(p))*l.perByte
	l.freeAt = time.Now().Add(wait)
	l.mu.Unlock()
	time.Sleep(wait)
	return len(p), nil
}

// relay returns an address that leads to a server. What waits for the link stays in the sockets.
func (l *sharedLink) relay(t *testing.T, to string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	carry := func(client net.Conn) {
		defer func() { _ = client.Close() }()
		server, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		defer func() { _ = server.Close() }()
		go func() { _, _ = io.Copy(client, server) }()
		_, _ = io.CopyBuffer(io.MultiWriter(l, server), struct{ io.Reader }{client},
			make([]byte, 16<<10))
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go carry(client)
		}
	}()
	return listener.Addr().String()
}

// The kernel ends a connection of etcdctl whose socket could send nothing for 6 s.
func TestCommandsShareASlowLink(t *testing.T) {
	if !*long {
		t.Skip("it needs -long")
	}
	etcd, cairn, err := process.Build(t.TempDir())
	require.NoError(t, err)
	etcdctl, err := process.Tool("etcdctl")
	require.NoError(t, err)
	little := []string{"--memory-limit", "256MiB"}
	for name, c := range map[string]struct {
		server        process.Program
		args, command []string
	}{
		"etcd":                  {etcd, nil, []string{etcdctl}},
		"cairn":                 {cairn, little, []string{cairn.Path, "ctl"}},
		"cairn, etcd's command": {cairn, little, []string{etcdctl}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, err := process.New(c.server, t.TempDir(), c.args...)
			require.NoError(t, err)
			require.NoError(t, s.Start(within(t)))
			t.Cleanup(func() { _ = s.Kill() })
			addr := (&sharedLink{perByte: time.Second / 700_000}).relay(t, s.Addr)
			var puts sync.WaitGroup
			for i := range 40 {
				put := exec.CommandContext(within(t), c.command[0], c.command[1:]...)
				put.Args = append(put.Args, "--endpoints", addr, "--dial-timeout", "5m",
					"--command-timeout", "5m", "put", fmt.Sprint(i))
				put.Stdin = strings.NewReader(strings.Repeat("v", 500_000))
				puts.Go(func() {
					out, err := put.CombinedOutput()
					assert.NoError(t, err, "%s", out)
				})
			}
			puts.Wait()
		})
	}
}
