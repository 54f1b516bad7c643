//go:build e2e && linux

package single

import (
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// TestSystemdIsTold: a unit of Type=notify is started when clients are served, and systemd knows
// when the member stops.
func TestSystemdIsTold(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "notify")
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	require.NoError(t, err)
	defer c.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	p := start(t)
	p.Stop()
	require.NoError(t, c.SetReadDeadline(time.Now().Add(testtime.Patience)))
	var states []string
	for len(states) < 3 {
		b := make([]byte, 1000)
		n, err := c.Read(b)
		require.NoError(t, err)
		states = append(states, string(b[:n]))
	}
	require.True(t, strings.HasPrefix(states[0], "STATUS=starting"), states[0])
	require.Equal(t, "READY=1\nSTATUS=serving clients on "+p.URL(), states[1])
	require.Equal(t, "STOPPING=1\nSTATUS=stopping", states[2])
}
