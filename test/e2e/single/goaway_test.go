//go:build e2e && linux

package single

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestClientAndLogLearnWhyAConnectionEnds(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	m.Start("--initial-cluster", "a="+m.PeerURL())
	c, err := net.Dial("tcp", m.Client)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	require.NoError(t, c.SetDeadline(time.Now().Add(testtime.Patience)))
	_, err = io.WriteString(c, http2.ClientPreface)
	require.NoError(t, err)
	frames := http2.NewFramer(c, c)
	require.NoError(t, frames.WriteSettings())
	// A member that has just started can still hold back its handshake, and then all other frames.
	first, err := frames.ReadFrame()
	require.NoError(t, err)
	require.IsType(t, &http2.SettingsFrame{}, first)
	for range 4 {
		require.NoError(t, frames.WritePing(false, [8]byte{}))
	}
	got, err := io.ReadAll(c)
	require.NoError(t, err)
	require.Contains(t, string(got), "too_many_pings")
	m.Out.Await(t, "ENHANCE_YOUR_CALM too_many_pings")
}
