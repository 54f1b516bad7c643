//go:build e2e && linux

package single

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/test/testtime"
)

func dial(t testing.TB, addr string) *grpc.ClientConn {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// A server stops beside streams, waiting locks and idle connections. The clients of streams and
// locks get the reason.
func TestStopEndsStreams(t *testing.T) {
	t.Parallel()
	p := start(t)
	ctx := testtime.Context(t)
	ends := make(chan error, 200)
	n := 0
	await := func(recv func() error) {
		n++
		go func() {
			for {
				if err := recv(); err != nil {
					ends <- err
					return
				}
			}
		}()
	}
	for i := range 10 {
		conn := dial(t, p.Client)
		for j := range 10 {
			w, err := pb.NewWatchClient(conn).Watch(ctx)
			require.NoError(t, err)
			require.NoError(t,
				w.Send(
					&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
						CreateRequest: &pb.WatchCreateRequest{Key: fmt.Appendf(nil, "%d/%d", i,
							j)}}}))
			_, err = w.Recv()
			require.NoError(t, err)
			await(func() error { _, err := w.Recv(); return err })
		}
		l, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
		require.NoError(t, err)
		require.NoError(t, l.Send(&pb.LeaseKeepAliveRequest{ID: 1}))
		_, err = l.Recv()
		require.NoError(t, err)
		await(func() error { _, err := l.Recv(); return err })
	}
	// One client waits for a lock, one watches over HTTP, and one over a WebSocket.
	s, err := concurrency.NewSession(p.Connect())
	require.NoError(t, err)
	require.NoError(t, concurrency.NewMutex(s, "build").Lock(ctx))
	n++
	go func() {
		var answer []byte
		body := append([]byte{0x0a, 5}, "build"...)
		ends <- dialRaw(t, p.Client).Invoke(ctx, "/v3lockpb.Lock/Lock", &body, &answer)
	}()
	resp, err := http.Post(p.URL()+"/v3/watch", "application/json",
		strings.NewReader(`{"create_request":{"key":"YQ=="}}`))
	require.NoError(t, err)
	defer resp.Body.Close()
	lines := bufio.NewReader(resp.Body)
	_, err = lines.ReadString('\n')
	require.NoError(t, err)
	ws, _, err := websocket.DefaultDialer.Dial("ws://"+p.Client+"/v3/watch", nil)
	require.NoError(t, err)
	defer ws.Close()
	require.NoError(t, ws.WriteMessage(websocket.TextMessage, []byte(`{"create_request":{"key":"YQ=="}}`)))
	_, _, err = ws.ReadMessage()
	require.NoError(t, err)
	// Others only keep their connections open.
	for _, head := range []string{"", "GET /hea", "GET /health HTTP/1.1\r\nHost: localhost\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"} {
		c, err := net.Dial("tcp", p.Client)
		require.NoError(t, err)
		defer c.Close()
		_, err = io.WriteString(c, head)
		require.NoError(t, err)
	}
	testtime.Until(t, "the waiter of the lock", func() bool {
		get, err := s.Client().Get(ctx, "build/", clientv3.WithPrefix())
		return err == nil && get.Count == 2
	})

	p.Stop()
	for range n {
		err := <-ends
		require.Equal(t, codes.Unavailable, status.Code(err), "%v", err)
		require.Contains(t, err.Error(), "etcdserver: server stopped")
	}
	line, err := lines.ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, line, "etcdserver: server stopped")
	_, frame, err := ws.ReadMessage()
	require.NoError(t, err)
	require.Contains(t, string(frame), "etcdserver: server stopped")
}

func dialRaw(t testing.TB, addr string) *grpc.ClientConn {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(rawCodec{})))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// A running call gets its response, and its write is kept.
func TestStopAnswersWhatIsUnderWay(t *testing.T) {
	t.Parallel()
	// A stop gives calls two election timeouts to end, and this test may be slow.
	p := start(t, "--election-timeout=50000")
	ctx := testtime.Context(t)
	// A put over gRPC whose body has not arrived yet.
	raw := dialRaw(t, p.Client)
	st, err := raw.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true,
		ServerStreams: true}, "/etcdserverpb.KV/Put")
	require.NoError(t, err)
	// The server has read the head of that call when it answers a later one.
	require.NoError(t, raw.Invoke(ctx, pb.Maintenance_Status_FullMethodName, &[]byte{}, &[]byte{}))
	// A put over HTTP of whose body one half has arrived.
	const body = `{"key":"aHR0cA==","value":"eA=="}`
	conn, err := net.Dial("tcp", p.Client)
	require.NoError(t, err)
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\n"+
		"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n%s", len(body), body[:10])
	require.NoError(t, err)
	require.NoError(t, conn.SetDeadline(time.Now().Add(testtime.Patience)))
	responses := bufio.NewReader(conn)
	reading, err := http.ReadResponse(responses, nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusContinue, reading.StatusCode)

	p.Signal(syscall.SIGTERM)
	testtime.Until(t, "the listener to close", func() bool {
		c, err := net.Dial("tcp", p.Client)
		if err == nil {
			_ = c.Close()
		}
		return err != nil
	})
	put := []byte{0x0a, 4, 'g', 'r', 'p', 'c', 0x12, 1, 'x'}
	require.NoError(t, st.SendMsg(&put))
	require.NoError(t, st.CloseSend())
	var answer []byte
	require.NoError(t, st.RecvMsg(&answer))
	_, err = io.WriteString(conn, body[10:])
	require.NoError(t, err)
	resp, err := http.ReadResponse(responses, nil)
	require.NoError(t, err)
	require.Equal(t, 200, resp.StatusCode)
	resp.Body.Close()
	p.AwaitSuccess(t)

	p.Start()
	get, err := p.Connect().Get(ctx, "", clientv3.WithFromKey())
	require.NoError(t, err)
	require.EqualValues(t, 2, get.Count)
}

// Under load, the server keeps every write that was acknowledged before and during a stop, and the
// clients connect again by themselves.
func TestStopUnderLoad(t *testing.T) {
	t.Parallel()
	p := start(t)
	restartUnderLoad(t, p, 3, p.Stop)
}
