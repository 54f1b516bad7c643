package connections

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestQuickClients(t *testing.T) {
	for _, r := range startRoutes(t) {
		if r.tls != nil {
			t.Run(r.String()+"/pages", r.pages)
		} else {
			t.Run(r.String()+"/names", r.names)
		}
		if r.tls == nil || *long {
			t.Run(r.String()+"/bursts", r.bursts)
		}
	}
}

// The cases mostly wait, so all of them run at once.
func TestSlowClients(t *testing.T) {
	if !*long {
		t.Skip("it needs -long")
	}
	var all sync.WaitGroup
	defer all.Wait()
	for _, r := range startRoutes(t) {
		if r.way == "plain" { // a snapshot must not fit into the buffers of the sockets
			r.keeps(t, 0, func(c *grpc.ClientConn) { puts(t, c, 24, 1e6) })
		}
		for name, test := range map[string]func(*testing.T){"slow link": r.slowLink,
			"paused reader": r.pausedReader, "idle pings": r.idlePings,
			"quiet streams": r.quietStreams} {
			all.Go(func() { t.Run(r.String()+"/"+name, test) })
		}
	}
}

func (r route) bursts(t *testing.T) {
	r.keeps(t, 0, func(c *grpc.ClientConn) {
		switch {
		case r.way == "nginx":
			connectUpstream(t, c, 200)
			compares(t, c, 200, 1e6)
		case *long && r.way == "plain" && r.server != "etcd": // its puts time out on a busy machine
			puts(t, c, 200, 1e6)
			puts(t, c, 4000, 50e3)
		default:
			compares(t, c, 200, 1e6)
			compares(t, c, 4000, 50e3)
		}
	})
}

// connectUpstream leaves nginx with n idle connections to the server. nginx needs one for each
// call, and passes no bytes on during its TLS handshakes. On a busy machine, hundreds of them at
// once take longer than a client may pause within a large request.
func connectUpstream(t *testing.T, c *grpc.ClientConn, n int) {
	var calls []pb.Lease_LeaseKeepAliveClient
	for range n {
		call, err := pb.NewLeaseClient(c).LeaseKeepAlive(testtime.Context(t))
		require.NoError(t, err)
		require.NoError(t, call.Send(&pb.LeaseKeepAliveRequest{ID: 1}))
		_, err = call.Recv()
		require.NoError(t, err)
		calls = append(calls, call)
	}
	for _, call := range calls {
		require.NoError(t, call.CloseSend())
		_, err := call.Recv()
		require.ErrorIs(t, err, io.EOF)
	}
}

// Each of the requests gets 10 KB/s.
func (r route) slowLink(t *testing.T) {
	r.keeps(t, time.Second/350e3, func(c *grpc.ClientConn) { compares(t, c, 35, 300e3) })
}

func (r route) pausedReader(t *testing.T) {
	r.keeps(t, 0, func(c *grpc.ClientConn) {
		snapshot, err := pb.NewMaintenanceClient(c).Snapshot(testtime.Context(t),
			&pb.SnapshotRequest{})
		require.NoError(t, err)
		part, err := snapshot.Recv()
		// real time: the client is quiet for at least so long.
		time.Sleep(40 * time.Second)
		size := 0
		for ; err == nil; part, err = snapshot.Recv() {
			size += len(part.Blob)
		}
		require.ErrorIs(t, err, io.EOF)
		require.Greater(t, size, 20_000_000)
	})
}

func (r route) quietStreams(t *testing.T) {
	r.keeps(t, 0, func(c *grpc.ClientConn) {
		var watches []pb.Watch_WatchClient
		for i := range 220 {
			compares(t, c, 1, 1) // hundreds of handshakes at once are too much for a busy nginx
			w, err := pb.NewWatchClient(c).Watch(testtime.Context(t))
			require.NoError(t, err)
			if watches = append(watches, w); i%2 == 0 { // this request has no answer
				require.NoError(t, w.Send(&pb.WatchRequest{
					RequestUnion: &pb.WatchRequest_CancelRequest{
						CancelRequest: &pb.WatchCancelRequest{WatchId: 99}}}))
			}
		}
		// real time: the client is quiet for at least so long.
		time.Sleep(35 * time.Second)
		for _, w := range watches {
			create(t, w)
		}
	})
}

func (r route) idlePings(t *testing.T) {
	c, err := net.Dial("tcp", r.addr)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	require.NoError(t, c.SetDeadline(time.Now().Add(testtime.Patience)))
	every := 6 * time.Second
	if r.tls != nil {
		cfg := r.tls.Clone()
		cfg.NextProtos = []string{"h2"}
		c, every = tls.Client(c, cfg), time.Second // less than --grpc-keepalive-min-time
	}
	_, err = io.WriteString(c, http2.ClientPreface)
	require.NoError(t, err)
	h := http2.NewFramer(c, c)
	require.NoError(t, h.WriteSettings())
	for i := 0; i < 6 && err == nil; i++ {
		// real time: the client is quiet for at least so long.
		time.Sleep(every)
		err = ping(h)
	}
	if r.String() == "etcd/plain" {
		require.Error(t, err, "etcd is stricter without TLS")
	} else {
		require.NoError(t, err)
	}
}

func ping(h *http2.Framer) error {
	err := h.WritePing(false, [8]byte{})
	for err == nil {
		var frame http2.Frame
		switch frame, err = h.ReadFrame(); f := frame.(type) {
		case *http2.PingFrame:
			return nil
		case *http2.GoAwayFrame:
			return fmt.Errorf("GOAWAY %s", f.DebugData())
		case *http2.SettingsFrame:
			if !f.IsAck() {
				err = h.WriteSettingsAck()
			}
		}
	}
	return err
}

// pages uses gRPC and other requests on one connection, as a proxy does that offers both protocols.
func (r route) pages(t *testing.T) {
	c := &http.Client{Timeout: testtime.Patience, Transport: &http.Transport{
		TLSClientConfig: r.tls.Clone(), ForceAttemptHTTP2: true, MaxConnsPerHost: 1}}
	ask := func(method, path, kind, body string) *http.Response {
		q, err := http.NewRequestWithContext(t.Context(), method, "https://"+r.addr+path,
			strings.NewReader(body))
		require.NoError(t, err)
		q.Header.Set("Content-Type", kind)
		a, err := c.Do(q)
		require.NoError(t, err)
		t.Cleanup(func() { _ = a.Body.Close() })
		require.Equal(t, "HTTP/2.0 200 OK", a.Proto+" "+a.Status, path)
		return a
	}
	text := func(a *http.Response) string {
		b, err := io.ReadAll(a.Body)
		require.NoError(t, err)
		return string(b)
	}
	const json = "application/json"
	require.Contains(t, text(ask("GET", "/health", json, "")), `"health":"true"`)
	require.Contains(t, text(ask("GET", "/metrics", json, "")), "go_goroutines")
	events := bufio.NewReader(ask("POST", "/v3/watch", json,
		`{"create_request":{"key":"YQ=="}}`).Body)
	expect := func(want string) {
		line, err := events.ReadString('\n')
		require.NoError(t, err)
		require.True(t, strings.Contains(line, want), "%.200s", line)
	}
	expect(`"created":true`)
	value := strings.Repeat("abcd", 100_000)
	text(ask("POST", "/v3/kv/put", json, `{"key":"YQ==","value":"`+value+`"}`))
	expect(value)
	call := ask("POST", pb.KV_Range_FullMethodName, "application/grpc",
		"\x00\x00\x00\x00\x03\n\x01a")
	require.Greater(t, len(text(call)), 300_000)
	require.Equal(t, "0", call.Trailer.Get("Grpc-Status"))
	if *long {
		large := `{"key":"` + value + `"}`
		atOnce(t, 120, func(context.Context) error {
			a, err := c.Post("https://"+r.addr+"/v3/kv/range", json, strings.NewReader(large))
			if err != nil || a.StatusCode != http.StatusOK {
				return fmt.Errorf("%v: %w", a, err)
			}
			return a.Body.Close()
		})
	}
}

func (r route) names(t *testing.T) {
	requests := [][3]string{{"POST", "/v3/kv/range", `{"key":"YQ=="}`}}
	if r.server != "etcd" {
		requests = append(requests, [3]string{"GET", "/v2/keys/", ""})
	}
	for _, host := range []string{"etcd:2379", "my-cairn.default", "etcd.example.com"} {
		for _, request := range requests {
			q, err := http.NewRequestWithContext(testtime.Context(t), request[0],
				"http://"+r.addr+request[1], strings.NewReader(request[2]))
			require.NoError(t, err)
			q.Host = host
			a, err := new(http.Transport).RoundTrip(q)
			require.NoError(t, err)
			require.NoError(t, a.Body.Close())
			require.Equal(t, http.StatusOK, a.StatusCode, "%s under %s", request, host)
		}
	}
}
