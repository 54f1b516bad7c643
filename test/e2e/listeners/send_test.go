//go:build e2e

package listeners

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	watchMethod = "/etcdserverpb.Watch/Watch"
	watchPath   = "/v3/watch"
)

// endless has the number of responses to read, for each stream that the server does not end.
var endless = map[string]int{
	watchMethod: 2, watchPath: 2,
	"/etcdserverpb.Lease/LeaseKeepAlive": 1, "/v3/lease/keepalive": 1,
	"/v3electionpb.Election/Observe": 1, "/v3/election/observe": 1,
	"/cairn.inspect.v1.Inspect/Events": 1, "/cairn/v1/inspect/events": 1,
	"/grpc.health.v1.Health/Watch": 1,
}

type response struct {
	accepted bool
	status   int    // of HTTP
	body     []byte // or the text of the error
}

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func send(t *testing.T, method, url, body string, header http.Header) response {
	ctx, cancel := context.WithTimeout(t.Context(), testtime.Patience)
	defer cancel()
	q := must(http.NewRequestWithContext(ctx, method, url, strings.NewReader(body)))
	if header != nil {
		q.Header, q.Host = header.Clone(), header.Get("Host")
	}
	q.Header.Set("Content-Type", "application/json")
	q.Close = true // a stream that fails ends its connection
	r, err := http.DefaultTransport.RoundTrip(q)
	require.NoError(t, err, "%s %s", method, url)
	defer func() { _ = r.Body.Close() }()

	var all []byte
	path := strings.Replace(q.URL.Path, "/v3beta/", "/v3/", 1)
	for lines, n := bufio.NewReader(r.Body), 1; err == nil; n++ {
		var line []byte
		line, err = lines.ReadBytes('\n')
		all = append(all, line...)
		if n == endless[path] || bytes.Contains(line, []byte(`"canceled":true`)) {
			break
		}
	}
	require.NoError(t, ctx.Err(), "%s %s", method, url)
	accepted := r.StatusCode < 300 && !bytes.HasPrefix(all, []byte(`{"error":`))
	return response{accepted, r.StatusCode, all}
}

// rawCodec sends and receives encoded messages.
type rawCodec struct{}

func (rawCodec) Name() string                  { return "proto" }
func (rawCodec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }
func (rawCodec) Unmarshal(b []byte, v any) error {
	*v.(*[]byte) = bytes.Clone(b)
	return nil
}

func call(t *testing.T, conn *grpc.ClientConn, m method, token string) (r response) {
	ctx, cancel := context.WithTimeout(t.Context(), testtime.Patience)
	defer cancel()
	if token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", token)
	}
	name, _, _ := strings.Cut(m.name, " ")
	both := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	stream, err := conn.NewStream(ctx, both, name, grpc.ForceCodec(rawCodec{}))
	require.NoError(t, err, name)
	_ = stream.SendMsg(&m.request.wire) // RecvMsg returns the error
	if name != watchMethod {
		_ = stream.CloseSend()
	}
	for n := 1; ; n++ {
		var one []byte
		if err := stream.RecvMsg(&one); err != nil {
			require.NoError(t, ctx.Err(), name)
			return response{accepted: errors.Is(err, io.EOF), body: append(r.body, err.Error()...)}
		}
		r.accepted, r.body = true, append(r.body, one...)
		watch := &pb.WatchResponse{}
		canceled := name == watchMethod && proto.Unmarshal(one, watch) == nil && watch.Canceled
		if canceled || n == endless[name] {
			return r
		}
	}
}
