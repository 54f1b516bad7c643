package peer

import (
	"bufio"
	"crypto/tls"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/rawio"
	"github.com/cairn-kv/cairn/test/testtime"
)

// securedConn is TLS on a socket, as the listener of a member has it.
type securedConn struct {
	net.Conn
	raw *rawio.Conn
}

func (c securedConn) Raw() *rawio.Conn { return c.raw }

// securedPair returns the accepted side of a connection over TCP and TLS, and the dialed one.
func securedPair(t *testing.T) (securedConn, net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	dialed, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = dialed.Close() })
	accepted, err := l.Accept()
	require.NoError(t, err)
	raw := rawio.Wrap(accepted)
	return securedConn{tls.Server(raw, testKeys(t).Server()), raw},
		tls.Client(dialed, &tls.Config{InsecureSkipVerify: true})
}

// Send returns although the peer reads nothing, and the other peer gets its messages meanwhile.
// Later, the slow peer gets each message once, and in order.
func TestAFullSocketDelaysOnlyItsOwnMessages(t *testing.T) {
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	a.t.Stop()
	a.start(func(c *Config) { c.WriteTimeout = testtime.Limit() + time.Minute })
	connect(t, a, b)
	a.t.addRemote(3, []string{"http://127.0.0.1:1"})
	slow := a.t.peer(3)
	near, far := securedPair(t)
	l := newStreamWriter(slow, streamApp, near)
	slow.app.Store(l)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		l.run(a.t.streamHead())
	}()
	resp, err := http.ReadResponse(bufio.NewReader(far), nil)
	require.NoError(t, err)

	const count = 2000 // 32 MB: more than the buffers of a socket, and less than the queue
	data := make([]byte, 16<<10)
	for i := range uint64(count) {
		a.t.Send([]*raftpb.Message{{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)),
			To: new(uint64(3)), Term: new(uint64(1)), LogTerm: new(uint64(1)), Index: new(i),
			Entries: []*raftpb.Entry{{Index: new(i + 1), Data: data[:len(data)-int(i)]}}},
			beat(1, 2, 1)})
	}
	require.Len(t, b.await(count), count)
	l.mu.Lock()
	queued := len(l.queue)
	l.mu.Unlock()
	require.Positive(t, queued, "the socket was never full")

	frames := newFrameReader(streamApp, resp.Body, 3, 1)
	for next := uint64(0); next < count; {
		m, _, err := frames.next()
		require.NoError(t, err)
		if m != nil {
			require.Equal(t, next, m.GetIndex())
			require.Len(t, m.Entries[0].Data, len(data)-int(next))
			next++
		}
	}
	l.close()
	<-ended
}

// A connection in memory leaves a rest of each write that does not wait.
func TestTheRestOfAShortMessageWaitsForNoTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newMemoryMember(t, 1, nil), newMemoryMember(t, 2, nil)
		connect(t, a, b)
		synctest.Wait()
		a.t.Send([]*raftpb.Message{beat(1, 2, 1)})
		synctest.Wait()
		require.Len(t, b.received(), 1)
	})
}

func TestOnlyShortMessagesAreWrittenAtOnce(t *testing.T) {
	for _, shape := range [][3]int{{1, 1, 10}, {1, 1, rawio.MaxTry - 100}, {1, 1, rawio.MaxTry},
		{1, 3500, 0}, {1, 6000, 0}, {700, 1, 10}, {4000, 0, 0}, {3, 2, 10 << 10}} {
		var messages []*raftpb.Message
		w := newTestWriter(streamApp)
		for range shape[0] {
			m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(w.self)),
				To: new(uint64(w.other)), Index: new(w.index)}
			for range shape[1] {
				m.Entries = append(m.Entries, &raftpb.Entry{Data: make([]byte, shape[2])})
			}
			messages = append(messages, m)
			require.NoError(t, w.message(m))
		}
		size := chunkHead + w.page.size() + len("\r\n")
		if size > rawio.MaxTry {
			require.False(t, isShort(messages), shape)
		} else if size < rawio.MaxTry/4 {
			require.True(t, isShort(messages), shape)
		}
	}
}
