package peer

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The peer may be gone, although this member has had contacts with it before.
func TestAStreamThatCannotBeWrittenMakesItsPeerInactive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newMemoryMember(t, 1, nil), newMemoryMember(t, 2, nil)
		connect(t, a, b)
		time.Sleep(time.Second)
		require.True(t, a.t.Peers()[0].Active)

		near, far := net.Pipe()
		require.NoError(t, far.Close())
		p := a.t.peer(2)
		l := newStreamWriter(p, streamMessage, near)
		defer p.message.Swap(l).close()
		l.run(a.t.streamHead())
		require.False(t, a.t.Peers()[0].Active)
	})
}
