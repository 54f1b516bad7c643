package memnet

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// A server that stops closes a new connection at once. A test that sets its deadline after the dial
// must not depend on which of the two comes first.
func TestADeadlineCanBeSetAfterThePeerHasClosed(t *testing.T) {
	for _, closing := range []string{"server", "client"} {
		t.Run(closing, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				open, closed := connectedPair(t)
				if closing == "client" {
					open, closed = closed, open
				}
				require.NoError(t, closed.Close())
				synctest.Wait()

				deadline := time.Now().Add(time.Minute)
				require.NoError(t, open.SetDeadline(deadline))
				require.NoError(t, open.SetReadDeadline(deadline))
				require.NoError(t, open.SetWriteDeadline(deadline))
				_, err := open.Read(make([]byte, 1))
				require.ErrorIs(t, err, io.EOF)
			})
		})
	}
}

func connectedPair(t *testing.T) (client, server net.Conn) {
	l, err := Listen("tcp", ports.Free(t))
	require.NoError(t, err)
	accepted := make(chan net.Conn)
	go func() {
		c, _ := l.Accept()
		accepted <- c
	}()
	client, err = Dial(t.Context(), l.Addr().String())
	require.NoError(t, err)
	server = <-accepted
	t.Cleanup(func() {
		require.NoError(t, client.Close())
		require.NoError(t, server.Close())
		require.NoError(t, l.Close())
	})
	return client, server
}
