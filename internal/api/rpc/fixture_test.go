package rpc

import (
	"bytes"
	"context"
	"io"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

// All tests run in virtual time, with connections in memory. Package synctest fails a test that
// leaves a goroutine behind.

// The two servers: that of this package, and grpc-go's.
const lean, standard = "lean", "standard"

const (
	testMessageBytes = 1 << 20
	testStreams      = 100
	testHeaderBytes  = 32 << 10
)

// textCodec sends strings as they are. It counts the buffers that nobody has freed.
type textCodec struct{ held atomic.Int64 }

func (*textCodec) Name() string    { return "proto" }
func (*textCodec) Get(int) *[]byte { panic("not used") }

func (c *textCodec) Put(b *[]byte) {
	clear(*b) // shows a later use
	c.held.Add(-1)
}

func (c *textCodec) Marshal(v any) (out mem.BufferSlice, _ error) {
	text := v.(string)
	for _, part := range []string{text[:len(text)/3], text[len(text)/3:]} {
		b := append(make([]byte, 0, 2<<10), part...) // smaller buffers have no pool
		c.held.Add(1)
		out = append(out, mem.NewBuffer(&b, c))
	}
	return out, nil
}

func (*textCodec) Lend(v any) []byte {
	if text := v.(string); len(text)%2 == 1 {
		return []byte(text)
	}
	return nil
}

func (*textCodec) Unmarshal(data mem.BufferSlice, v any) error {
	*v.(*string) = string(data.Materialize())
	return nil
}

// fixture is a server with a small service.
type fixture struct {
	*testing.T
	server interface {
		grpc.ServiceRegistrar
		Serve(net.Listener) error
		GracefulStop()
		Stop()
	}
	kind     string
	listener *bufconn.Listener
	codec    textCodec
	calls    atomic.Int64  // unary ones so far
	chats    atomic.Int64  // streams of the method Chat so far
	running  atomic.Int64  // handlers
	release  chan struct{} // closing it ends the methods Wait and Stuck
}

func withBoth(t *testing.T, test func(*fixture)) {
	for _, kind := range []string{lean, standard} {
		t.Run(kind, func(t *testing.T) { with(t, kind, test) })
	}
}

func with(t *testing.T, kind string, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, kind: kind, listener: bufconn.Listen(32 << 10),
			release: make(chan struct{})}
		cfg := Config{Codec: &f.codec, MaxMessageBytes: testMessageBytes,
			MaxHeaderBytes: testHeaderBytes,
			MaxStreams:     testStreams, HandshakeTimeout: 10 * time.Second,
			MinPingInterval: 5 * time.Second, PingAfter: time.Hour, PingTimeout: 20 * time.Second}
		f.server = NewServer(cfg)
		if kind == standard {
			f.server = standardServer(cfg)
		}
		f.server.RegisterService(f.service(), nil)
		server, l := f.server, f.listener // a test may replace them
		go func() { _ = server.Serve(l) }()
		t.Cleanup(func() {
			f.server.Stop()
			pause(time.Minute)
			if kind == lean { // grpc-go frees nothing when a connection ends
				require.Zero(t, f.codec.held.Load(), "buffers that were not freed")
				require.Zero(t, f.running.Load(), "calls that have not ended")
				for _, p := range f.pools().All() {
					require.Zero(t, p.Stats().Bytes, p.Name)
					require.Zero(t, p.Stats().Waiters, p.Name)
				}
			}
		})
		test(f)
	})
}

// standardServer gives a server of grpc-go the same codec and limits.
func standardServer(c Config) *grpc.Server {
	return grpc.NewServer(grpc.ForceServerCodecV2(c.Codec), grpc.MaxRecvMsgSize(c.MaxMessageBytes),
		grpc.MaxHeaderListSize(c.MaxHeaderBytes), grpc.MaxConcurrentStreams(c.MaxStreams),
		grpc.ConnectionTimeout(c.HandshakeTimeout),
		grpc.KeepaliveEnforcementPolicy(
			keepalive.EnforcementPolicy{MinTime: c.MinPingInterval, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: c.PingAfter, Timeout: c.PingTimeout}),
		grpc.StaticStreamWindowSize(firstWindow), grpc.StaticConnWindowSize(connWindow),
		//lint:ignore SA1019 its successor would change all servers and clients of the process
		grpc.RPCDecompressor(newInflater()))
}

func (f *fixture) pools() *memory.Pools { return f.server.(*Server).Memory() }

// pause lets virtual time pass, and waits until nothing happens any more.
func pause(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// later implements Later.
type later struct {
	f    *fixture
	text string
	do   func() error
	err  error
}

func (l *later) Notify(ready func()) {
	go func() {
		l.err = l.do()
		ready()
	}()
}

func (l *later) Response() (any, error) {
	l.f.running.Add(-1)
	return l.text, l.err
}

func (f *fixture) service() *grpc.ServiceDesc {
	// Each unary method answers with its request.
	unary := func(name string, do func(context.Context, string) error) grpc.MethodDesc {
		return grpc.MethodDesc{MethodName: name, Handler: func(_ any, ctx context.Context,
			decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			var text string
			if err := decode(&text); err != nil {
				return nil, err
			}
			f.running.Add(1)
			l := &later{f: f, text: text, do: func() error { return do(ctx, text) }}
			if f.kind == lean && f.calls.Add(1)%2 == 1 { // so that all tests cover both ways
				return l, nil
			}
			l.err = l.do()
			return l.Response()
		}}
	}
	stream := func(name string, do func(grpc.ServerStream) error) grpc.StreamDesc {
		return grpc.StreamDesc{StreamName: name, ClientStreams: true, ServerStreams: true,
			Handler: func(_ any, st grpc.ServerStream) error {
				f.running.Add(1)
				defer f.running.Add(-1)
				return do(st)
			}}
	}
	return &grpc.ServiceDesc{ServiceName: "t", Methods: []grpc.MethodDesc{
		unary("Echo", echoMetadata),
		unary("Wait", func(ctx context.Context, _ string) error { return f.wait(ctx) }),
		unary("Stuck", func(context.Context, string) error { return f.wait(f.Context()) }),
		unary("Fail", func(_ context.Context, text string) error {
			return status.Error(codes.NotFound, text)
		}),
		unary("Details", func(_ context.Context, text string) error {
			st, _ := status.New(codes.Aborted, text).WithDetails(wrapperspb.String(text))
			return st.Err()
		}),
	}, Streams: []grpc.StreamDesc{
		stream("Chat", f.chat),
		stream("Bundles", sendBundles),
		stream("Deaf", func(st grpc.ServerStream) error { return f.wait(st.Context()) }),
		stream("Endless", func(st grpc.ServerStream) (err error) {
			for text := pattern(10_000); err == nil; {
				err = st.SendMsg(text)
			}
			return err
		}),
	}}
}

func (f *fixture) wait(ctx context.Context) error {
	select {
	case <-f.release:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func echoMetadata(ctx context.Context, _ string) error {
	md, _ := metadata.FromIncomingContext(ctx)
	if len(md["x"]) == 0 {
		return nil
	}
	_ = grpc.SetHeader(ctx, metadata.MD{"x": md["x"]})
	return grpc.SetTrailer(ctx, metadata.MD{"x-bin": md["x-bin"]})
}

// chat answers each request with its text.
func (f *fixture) chat(st grpc.ServerStream) (err error) {
	SendDirectly(st) // on the connections of package listener
	echo := func() error {
		var text string
		if err := st.RecvMsg(&text); err != nil {
			return err
		}
		return st.SendMsg(text)
	}
	if f.chats.Add(1)%2 == 1 { // so that tests with several streams cover both ways
		select {
		case err = <-EachRequest(st, echo):
		case <-st.Context().Done():
			err = st.Context().Err()
		}
	}
	for err == nil {
		err = echo()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

// pattern returns n bytes that do not repeat.
func pattern(n int) string {
	var b bytes.Buffer
	for b.Len() < n {
		b.WriteString(strconv.Itoa(b.Len()))
	}
	return b.String()[:n]
}

// client is grpc-go's client.
type client struct{ *grpc.ClientConn }

func (f *fixture) client(opts ...grpc.DialOption) client {
	c, err := grpc.NewClient("passthrough:///test", append(opts,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(&textCodec{})),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return f.listener.DialContext(ctx)
		}))...)
	require.NoError(f, err)
	f.Cleanup(func() { _ = c.Close() })
	return client{c}
}

func (c client) call(ctx context.Context, method, text string, opts ...grpc.CallOption) error {
	var answer string
	err := c.Invoke(ctx, "/t/"+method, text, &answer, opts...)
	if err == nil && answer != text {
		return status.Error(codes.DataLoss, "the answer is not the request")
	}
	return err
}

// begin begins a call, and waits until it cannot go on.
func (c client) begin(ctx context.Context, method string) <-chan error {
	done := make(chan error, 1)
	go func() { done <- c.call(ctx, method, "a") }()
	synctest.Wait()
	return done
}

func (c client) stream(f *fixture, method string) grpc.ClientStream {
	st, err := c.NewStream(f.Context(),
		&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/t/"+method)
	require.NoError(f, err)
	return st
}
