package tcpproxy

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/testtime"
)

// member answers each connection with its name and what it was sent.
func member(t *testing.T, addr, name string) (string, func()) {
	l, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.WriteString(c, name)
				b, _ := io.ReadAll(c) // the client ends its half first
				_, _ = c.Write(b)
				_ = c.Close()
			}()
		}
	}()
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String(), func() { _ = l.Close() }
}

func start(t *testing.T, cfg Config) (addr string, p *Proxy) {
	cfg.Logger = slog.New(slog.DiscardHandler)
	if cfg.MaxConnections == 0 {
		cfg.MaxConnections = 10
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p = New(cfg)
	served := make(chan error, 1)
	go func() { served <- p.Serve(l) }()
	t.Cleanup(func() {
		p.Close()
		require.NoError(t, <-served)
	})
	return l.Addr().String(), p
}

func dial(t *testing.T, addr string) *net.TCPConn {
	c, err := net.DialTimeout("tcp", addr, testtime.Patience)
	require.NoError(t, err)
	require.NoError(t, c.SetDeadline(time.Now().Add(testtime.Patience)))
	t.Cleanup(func() { _ = c.Close() })
	return c.(*net.TCPConn)
}

// ask sends a text through the proxy, and returns the response.
func ask(t *testing.T, addr, text string) string {
	c := dial(t, addr)
	_, err := io.WriteString(c, text)
	require.NoError(t, err)
	require.NoError(t, c.CloseWrite())
	b, err := io.ReadAll(c)
	require.NoError(t, err)
	return string(b)
}

func TestConnectionsAreDistributed(t *testing.T) {
	a, _ := member(t, "127.0.0.1:0", "a")
	b, _ := member(t, "127.0.0.1:0", "b")
	addr, _ := start(t, Config{RetryDelay: time.Hour, Endpoints: []Endpoint{{Addr: a}, {Addr: b}}})
	got := map[string]int{}
	for range 6 {
		got[ask(t, addr, "!")]++
	}
	require.Equal(t, map[string]int{"a!": 3, "b!": 3}, got)
}

func TestFailedEndpoints(t *testing.T) {
	a, stopA := member(t, ports.Free(t), "a")
	down := ports.Free(t)
	addr, p := start(t, Config{RetryDelay: 10 * time.Millisecond,
		Endpoints: []Endpoint{{Addr: a}, {Addr: down}}})
	for range 4 {
		require.Equal(t, "a!", ask(t, addr, "!"))
	}
	isDown := func(addr string) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.failed[Endpoint{Addr: addr}]
	}
	require.True(t, isDown(down))
	_, _ = member(t, down, "b")
	testtime.Until(t, "the return of the endpoint", func() bool { return !isDown(down) })
	stopA()
	for range 4 {
		require.Equal(t, "b!", ask(t, addr, "!"))
	}
}

// If all endpoints are down, the proxy closes the connection. It tries them again for the next one,
// without the usual delay.
func TestNoEndpoint(t *testing.T) {
	down := ports.Free(t)
	addr, _ := start(t, Config{RetryDelay: time.Hour, Endpoints: []Endpoint{{Addr: down}}})
	_, err := io.ReadAll(dial(t, addr))
	require.NoError(t, err)
	_, _ = member(t, down, "a")
	require.Equal(t, "a!", ask(t, addr, "!"))
}

func TestPrioritiesAndWeights(t *testing.T) {
	list := []Endpoint{{"a", 1, 0}, {"b", 0, 3}, {"c", 0, 1}, {"d", 0, 0}}
	p := &Proxy{cfg: Config{Endpoints: list}, failed: map[Endpoint]bool{}}
	got := map[string]int{}
	for range 4000 {
		e, ok := p.next(nil)
		require.True(t, ok)
		got[e.Addr]++
	}
	require.InDelta(t, 3000, got["b"], 300)
	require.Equal(t, 4000, got["b"]+got["c"])
	p.failed[list[1]], p.failed[list[2]] = true, true
	e, _ := p.next(nil)
	require.Equal(t, "d", e.Addr)
	e, _ = p.next(map[Endpoint]bool{list[3]: true})
	require.Equal(t, "a", e.Addr, "a higher priority is for when the others are down")
}

// A connection above the limit waits until another one has ended.
func TestLimit(t *testing.T) {
	a, _ := member(t, "127.0.0.1:0", "a")
	addr, p := start(t, Config{RetryDelay: time.Hour, MaxConnections: 1,
		Endpoints: []Endpoint{{Addr: a}}})
	first, second := dial(t, addr), dial(t, addr)
	_, err := io.WriteString(second, "2")
	require.NoError(t, err)
	require.NoError(t, second.CloseWrite())
	// real time: the read must time out
	require.NoError(t, second.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
	_, err = second.Read(make([]byte, 1))
	require.ErrorContains(t, err, "timeout")
	require.NoError(t, first.Close())
	require.NoError(t, second.SetReadDeadline(time.Now().Add(testtime.Patience)))
	b, err := io.ReadAll(second)
	require.NoError(t, err)
	require.Equal(t, "a2", string(b))

	// Close ends connections whose clients say nothing.
	third := dial(t, addr)
	p.Close()
	_, err = io.ReadAll(third)
	if err != nil {
		require.NotContains(t, err.Error(), "timeout")
	}
}
