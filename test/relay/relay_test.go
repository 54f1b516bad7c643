package relay

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// dialEcho connects to a server that sends its address, and then all that it receives.
func dialEcho(_ context.Context, addr string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		_, _ = io.WriteString(far, addr)
		_, _ = io.Copy(far, far)
	}()
	return near, nil
}

func connect(t *testing.T, l *Link) net.Conn {
	near, far := net.Pipe()
	go l.forward(t.Context(), far, "")
	return near
}

func send(t *testing.T, c net.Conn, text string) {
	t.Helper()
	_, err := io.WriteString(c, text)
	require.NoError(t, err)
}

func expect(t *testing.T, c net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	_, err := io.ReadFull(c, got)
	require.NoError(t, err)
	require.Equal(t, want, string(got))
}

func TestServersTakeTurns(t *testing.T) {
	back := (&Link{Dial: dialEcho}).Listen(t, "a", "b")
	front := new(Link).Listen(t, back)
	for _, server := range []string{"a", "b", "a"} {
		c, err := net.Dial("tcp", front)
		require.NoError(t, err)
		send(t, c, "x")
		expect(t, c, server+"x")
		require.NoError(t, c.Close())
	}
}

func TestACutClosesOldAndNewConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Link{Dial: dialEcho}
		old := connect(t, l)
		synctest.Wait()
		l.Cut()
		for _, c := range []net.Conn{old, connect(t, l)} {
			_, err := c.Read(make([]byte, 1))
			require.ErrorIs(t, err, io.EOF)
		}

		l.Mend()
		c := connect(t, l)
		send(t, c, "x")
		expect(t, c, "x")
	})
}

func TestAPauseLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Link{Dial: dialEcho}
		c, start := connect(t, l), time.Now()
		l.Pause()
		time.AfterFunc(time.Minute, l.Pause) // one Mend ends both
		time.AfterFunc(time.Hour, l.Mend)
		send(t, c, "x")
		expect(t, c, "x")
		require.Equal(t, time.Hour, time.Since(start))

		// synctest fails if a paused connection outlives the test.
		l.Pause()
		send(t, c, "y")
	})
}

func TestDelaysOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, start := connect(t, &Link{Dial: dialEcho, Delay: time.Second}), time.Now()
		send(t, c, "x")
		send(t, c, "y")
		expect(t, c, "xy")
		require.Equal(t, 2*time.Second, time.Since(start))
	})
}

func TestClientsShareTheUploadRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Link{Dial: dialEcho, UploadRate: 2}
		a, b, start := connect(t, l), connect(t, l), time.Now()
		send(t, a, "1234")
		send(t, b, "56")
		expect(t, a, "1234")
		expect(t, b, "56")
		require.Equal(t, 3*time.Second, time.Since(start))
	})
}

func TestAClientSeesTheEndOfItsServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, server := net.Pipe()
		dial := func(context.Context, string) (net.Conn, error) { return near, nil }
		c := connect(t, &Link{Dial: dial, Delay: time.Second})
		send(t, server, "bye")
		require.NoError(t, server.Close())
		got, err := io.ReadAll(c)
		require.NoError(t, err)
		require.Equal(t, "bye", string(got))
	})
}
