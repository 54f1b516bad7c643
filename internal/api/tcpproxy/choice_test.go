package tcpproxy

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/testtime"
)

// startingMember says its name to each client. Like a real member, it keeps a probe waiting until
// it serves, and answers other clients at once.
type startingMember struct {
	addr    string
	serve   func()
	stop    func()
	probes  atomic.Int32
	isSpare atomic.Bool // it answers a probe, but not as a server of gRPC does
}

func launch(t *testing.T, addr, name string, secure bool) *startingMember {
	l, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	serves, stopped := make(chan struct{}), make(chan struct{})
	var running sync.WaitGroup
	m := &startingMember{addr: addr, serve: sync.OnceFunc(func() { close(serves) })}
	m.stop = sync.OnceFunc(func() {
		_ = l.Close()
		close(stopped)
		running.Wait()
	})
	t.Cleanup(m.stop)

	handle := func(c net.Conn) {
		in := bufio.NewReader(c)
		head, _ := in.Peek(2)
		if len(head) == 2 && head[1] != '!' {
			m.probes.Add(1)
			if isProbe(c, in, secure) {
				select {
				case <-serves:
				case <-stopped:
					return
				}
				if !m.isSpare.Load() {
					_, _ = c.Write([]byte{map[bool]byte{true: handshakeRecord}[secure]})
				}
			}
		}
		_, _ = io.WriteString(c, name)
		_, _ = io.Copy(io.Discard, in)
		_ = c.Close()
	}
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			running.Go(func() { handle(c) })
			running.Go(func() {
				<-stopped
				_ = c.Close()
			})
		}
	})
	return m
}

// isProbe reports whether the first bytes are those of a client of gRPC in the member's protocol.
func isProbe(c net.Conn, in *bufio.Reader, secure bool) (is bool) {
	if !secure {
		line, _ := in.ReadString('\n')
		return strings.HasPrefix(line, "PRI * HTTP/2.0")
	}
	_ = tls.Server(readOnly{c, in}, &tls.Config{
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			is = strings.Join(hello.SupportedProtos, ",") == "h2"
			return nil, errors.New("enough")
		}}).Handshake()
	return is
}

type readOnly struct {
	net.Conn
	in io.Reader
}

func (r readOnly) Read(b []byte) (int, error)  { return r.in.Read(b) }
func (r readOnly) Write(b []byte) (int, error) { return len(b), nil }

// reach returns the name of the member of a new connection, which stays open.
func reach(t *testing.T, addr string, secure bool) (string, net.Conn) {
	c, name := dial(t, addr), make([]byte, 1)
	first := map[bool]byte{false: 'G', true: handshakeRecord}[secure]
	_, err := c.Write([]byte{first, '!'})
	require.NoError(t, err)
	_, err = io.ReadFull(c, name)
	require.NoError(t, err)
	return string(name), c
}

func forBothProtocols(t *testing.T, f func(t *testing.T, secure bool, a, b *startingMember,
	addr string, p *Proxy)) {
	for name, secure := range map[string]bool{"plain": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := launch(t, ports.Free(t), "a", secure), launch(t, ports.Free(t), "b", secure)
			addr, p := start(t, Config{RetryDelay: time.Hour, MaxConnections: 10_000,
				Endpoints: []Endpoint{{Addr: a.addr}, {Addr: b.addr}}})
			f(t, secure, a, b, addr, p)
		})
	}
}

func witnessesOf(p *Proxy, m *startingMember) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.witnesses[Endpoint{Addr: m.addr}]
}

func TestAStartingMemberGetsNoClient(t *testing.T) {
	forBothProtocols(t, func(t *testing.T, secure bool, a, b *startingMember, addr string,
		p *Proxy) {
		reaches := func(want string) func() bool {
			return func() bool {
				name, _ := reach(t, addr, secure)
				return name == want
			}
		}
		onlyA := func() {
			for range 6 {
				require.True(t, reaches("a")())
			}
		}
		a.serve()
		testtime.Until(t, "a witness of a", func() bool {
			return reaches("a")() && witnessesOf(p, a) > 0
		})
		asked := a.probes.Load()
		onlyA()
		require.Equal(t, asked, a.probes.Load(), "an open connection shows that it serves")
		testtime.Until(t, "the probe", func() bool { return b.probes.Load() > 0 })
		require.EqualValues(t, 1, b.probes.Load(), "the clients share the probe")

		b.serve()
		testtime.Until(t, "a client of b, long before the retry delay", func() bool {
			return reaches("b")() && witnessesOf(p, b) > 0
		})

		b.stop()
		testtime.Until(t, "the end of the witnesses", func() bool { return witnessesOf(p, b) == 0 })
		launch(t, b.addr, "b", secure)
		onlyA()
	})
}

func TestAStartingMemberIsTheLastResort(t *testing.T) {
	forBothProtocols(t, func(t *testing.T, secure bool, a, b *startingMember, addr string,
		p *Proxy) {
		a.stop()
		name, _ := reach(t, addr, secure)
		require.Equal(t, "b", name)
		require.Zero(t, witnessesOf(p, b), "the next client must not take it for serving")
	})
}

func TestASpareGetsNoClient(t *testing.T) {
	forBothProtocols(t, func(t *testing.T, secure bool, a, b *startingMember, addr string,
		_ *Proxy) {
		b.isSpare.Store(true)
		b.serve()
		for _, then := range []func(){func() {}, a.serve} {
			then()
			for range 4 {
				name, _ := reach(t, addr, secure)
				require.Equal(t, "a", name, "even a starting member is better")
			}
		}

		a.stop()
		name, _ := reach(t, addr, secure)
		require.Equal(t, "b", name, "it may serve HTTP")
	})
}
