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

// The peer has given up a dead connection, and opened a new stream. It opens no further one when
// the write to the old connection times out.
func TestAReplacedStreamThatFailsLeavesItsPeerActive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newMemoryMember(t, 1, nil), newMemoryMember(t, 2, nil)
		connect(t, a, b)
		time.Sleep(time.Second)

		near, unread := net.Pipe()
		defer func() { _ = unread.Close() }()
		p := a.t.peer(2)
		dead := newStreamWriter(p, streamMessage, near)
		p.message.Swap(dead).close() // so b opens a new stream
		dead.run(a.t.streamHead())
		time.Sleep(time.Minute)
		require.NotSame(t, dead, p.message.Load())
		link := a.t.Peers()[0]
		require.True(t, link.Active, "%v", link.LastError)
	})
}
