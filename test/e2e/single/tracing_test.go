//go:build e2e && linux

package single

import (
	"context"
	"encoding/hex"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"
)

// collector receives traces, as an OpenTelemetry collector does.
type collector struct {
	v1.UnimplementedTraceServiceServer
	received chan *v1.ExportTraceServiceRequest
}

func (c *collector) Export(
	_ context.Context, r *v1.ExportTraceServiceRequest,
) (*v1.ExportTraceServiceResponse, error) {
	c.received <- r
	return &v1.ExportTraceServiceResponse{}, nil
}

// A request of a traced client is in the same trace, also through the JSON gateway. Others are
// sampled: here none is.
func TestCallsAreTraced(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	c := &collector{received: make(chan *v1.ExportTraceServiceRequest, 100)}
	s := grpc.NewServer()
	v1.RegisterTraceServiceServer(s, c)
	go func() { _ = s.Serve(l) }()
	defer s.Stop()

	p := start(t, "--enable-distributed-tracing", "--distributed-tracing-address", l.Addr().String(),
		"--distributed-tracing-instance-id", "one")
	put := func(parent string) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.URL()+"/v3/kv/put",
			strings.NewReader(`{"key":"Zm9v","value":"YmFy"}`))
		require.NoError(t, err)
		if parent != "" {
			req.Header.Set("traceparent", parent)
		}
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusOK, resp.StatusCode)
	}
	put("")
	const id = "4bf92f3577b34da6a3ce929d0e0e4736"
	put("00-" + id + "-00f067aa0ba902b7-01")
	p.Stop() // sends what is left

	r := <-c.received
	require.Len(t, r.ResourceSpans, 1)
	require.Contains(t, r.ResourceSpans[0].Resource.String(), `"one"`)
	spans := r.ResourceSpans[0].ScopeSpans[0].Spans
	require.Len(t, spans, 1)
	require.Equal(t, "etcdserverpb.KV/Put", spans[0].Name)
	require.Equal(t, id, hex.EncodeToString(spans[0].TraceId))
	require.Contains(t, spans[0].String(), `"foo"`)
	require.Empty(t, c.received)
}
