//go:build e2e

package peer

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestKilledProcess kills the process of a member. Its peers must report it as down.
func TestKilledProcess(t *testing.T) {
	if addr := os.Getenv("PEER_TEST_OF"); addr != "" {
		m := newTestMember(t, 2, nil)
		m.t.SetPeers([]cluster.Member{{ID: 1, PeerURLs: []string{addr}}, m.self()})
		_, _ = os.Stdout.WriteString("\n" + m.url + "\n")
		m.awaitStreams(t, 1)
		_, _ = os.Stdout.WriteString(".")
		time.Sleep(testtime.Patience) // until it is killed
		return
	}
	a := newTestMember(t, 1, nil)
	cmd := exec.Command(os.Args[0], "-test.run", "^TestKilledProcess$")
	cmd.Env = append(os.Environ(), "PEER_TEST_OF="+a.url)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	defer func() { _ = cmd.Wait() }()
	defer func() { _ = cmd.Process.Kill() }()
	var text []byte
	for !bytes.Contains(text, []byte("http://")) || text[len(text)-1] != '\n' {
		b := make([]byte, 100)
		n, err := out.Read(b)
		require.NoError(t, err)
		text = append(text, b[:n]...)
	}
	url := strings.TrimSpace(string(text))
	a.t.SetPeers([]cluster.Member{a.self(), {ID: 2, PeerURLs: []string{url}}})
	a.awaitStreams(t, 2)
	testtime.Until(t, "an active peer", func() bool {
		_, active := a.t.ActiveSince(2)
		return active
	})
	_, err = out.Read(make([]byte, 1)) // the streams of the other direction are open, too
	require.NoError(t, err)
	require.NoError(t, cmd.Process.Kill())
	testtime.Until(t, "the loss of the peer", a.locked(func() bool { return len(a.down) == 1 }))
}
