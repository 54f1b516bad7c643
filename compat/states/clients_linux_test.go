//lint:file-ignore SA1019 Only the connection of package http2 tells that GOAWAY has arrived.

package states

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

// caller makes one call, and waits for its first response.
type caller func(context.Context, callKind) error

// clients has the constructors. The first address is that of the observed member.
var clients = map[string]func(t *testing.T, addrs ...string) caller{
	"Go":           newGoClient,
	"round robin":  newRoundRobin,
	"one endpoint": newWatchingClient,
}

// reconnectSoon lets a client find a restarted member before the calls begin.
var reconnectSoon = grpc.WithConnectParams(grpc.ConnectParams{
	Backoff: backoff.Config{BaseDelay: time.Second / 4, Multiplier: 1,
		MaxDelay: time.Second / 4},
	MinConnectTimeout: 20 * time.Second,
})

func newGoClient(t *testing.T, addrs ...string) caller {
	c, err := clientv3.New(clientv3.Config{Endpoints: addrs, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{reconnectSoon}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return func(ctx context.Context, k callKind) error { return k.inGo(ctx, c) }
}

// dialRoundRobin acts as jetcd does with writes: it uses all endpoints, and repeats no call.
func dialRoundRobin(t *testing.T, transport credentials.TransportCredentials,
	addrs ...string) *grpc.ClientConn {
	var state resolver.State
	for _, addr := range addrs {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: addr})
	}
	members := manual.NewBuilderWithScheme("members")
	members.InitialState(state)
	conn, err := grpc.NewClient("members:///all", grpc.WithResolvers(members), reconnectSoon,
		grpc.WithTransportCredentials(transport),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"round_robin":{}}]}`))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func newRoundRobin(t *testing.T, addrs ...string) caller {
	conn := dialRoundRobin(t, insecure.NewCredentials(), addrs...)
	return func(ctx context.Context, k callKind) error {
		desc := &grpc.StreamDesc{ClientStreams: k.duplex, ServerStreams: k.duplex}
		stream, err := conn.NewStream(ctx, desc, k.method)
		if err != nil {
			return err
		}
		_ = stream.SendMsg(k.request) // RecvMsg has the error
		return stream.RecvMsg(new(emptypb.Empty))
	}
}

// watchingClient acts as tonic does. It has one connection with an open watch, does not wait for
// the settings of the server, and notices GOAWAY only by a call that fails.
type watchingClient struct {
	ctx  context.Context
	addr string
	conn *http2.ClientConn
}

func newWatchingClient(t *testing.T, addrs ...string) caller {
	return (&watchingClient{ctx: t.Context(), addr: addrs[0]}).call
}

func (c *watchingClient) call(ctx context.Context, k callKind) error {
	if c.conn == nil || c.conn.State().Closed {
		socket, err := new(net.Dialer).DialContext(ctx, "tcp", c.addr)
		if err != nil {
			return err
		}
		context.AfterFunc(c.ctx, func() { _ = socket.Close() })
		conn, err := (&http2.Transport{AllowHTTP: true}).NewClientConn(socket)
		if err != nil {
			return err
		}
		c.conn = conn
		go func() { _ = c.send(c.ctx, conn, watchKind) }()
	}
	if c.conn.State().Closing {
		c.conn = nil
		return errors.New("the call has met GOAWAY")
	}
	return c.send(ctx, c.conn, k)
}

// send leaves a stream open until the context ends.
func (c *watchingClient) send(ctx context.Context, conn *http2.ClientConn, k callKind) error {
	message, err := proto.Marshal(k.request)
	if err != nil {
		return err
	}
	head := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))
	var body io.Reader = bytes.NewReader(append(head, message...))
	if k.duplex {
		silence, _ := io.Pipe()
		context.AfterFunc(ctx, func() { _ = silence.Close() })
		body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(body, silence), silence}
	}
	request, err := http.NewRequestWithContext(ctx, "POST", "http://"+c.addr+k.method, body)
	if err != nil {
		return err
	}
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}

	response, err := conn.RoundTrip(request)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = response.Body.Close() })
	_, err = io.ReadFull(response.Body, head)
	if err != nil {
		return fmt.Errorf("%w: %s%s", err, response.Header.Get("Grpc-Message"),
			response.Trailer.Get("Grpc-Message"))
	}
	_, err = io.CopyN(io.Discard, response.Body, int64(binary.BigEndian.Uint32(head[1:])))
	return err
}
