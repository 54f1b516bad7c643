//go:build long

package v2proxy

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// TestRefresh covers X-05: the list is updated regularly, and soon while no member is known.
func TestRefresh(t *testing.T) {
	c := &crowd{clients: []string{"http://a:1"}, peers: []string{"http://p:1"}}
	p, _ := newProxy(t, c, func(cfg *Config) { cfg.RefreshInterval = 10 * time.Millisecond })
	c.set(func() { c.clients = []string{"http://z:1"} })
	testtime.Until(t, "the new endpoint", func() bool {
		l := endpointsOf(t, p)
		return len(l) == 1 && l[0] == "http://z:1"
	})

	late := &crowd{err: errors.New("not yet"), peers: []string{"http://p:1"}}
	p, _ = newProxy(t, late, nil)
	require.Empty(t, endpointsOf(t, p))
	late.set(func() { late.err, late.clients = nil, []string{"http://a:1"} })
	testtime.Until(t, "a refresh before the usual interval of an hour", func() bool {
		return len(endpointsOf(t, p)) == 1
	})
}

// TestNextEndpoint covers: the proxy skips an endpoint that cannot be reached, and
// the next one gets the same body.
func TestNextEndpoint(t *testing.T) {
	member := serveOnReservedPort(t, func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		w.WriteHeader(http.StatusInternalServerError) // an error status is a response, too
		_, _ = w.Write(b)
	})
	defer member.Close()
	c := &crowd{
		clients: []string{deadURL(t), deadURL(t), deadURL(t), member.URL},
		peers:   []string{"http://p:1"},
	}
	p, s := newProxy(t, c, nil)
	for range 3 {
		resp, body := send(t, http.MethodPut, s.URL, "value=v")
		require.Equal(t, http.StatusInternalServerError, resp.StatusCode)
		require.Equal(t, "value=v", body)
	}
	require.Contains(t, endpointsOf(t, p), member.URL)

	member.Close()
	resp, body := send(t, http.MethodGet, s.URL, "")
	require.Equal(t, http.StatusBadGateway, resp.StatusCode)
	require.Regexp(
		t,
		`^{"message":"httpproxy: unable to get response from [1-4] endpoint\(s\)"}$`,
		body,
	)
	require.Equal(t, "application/json", resp.Header.Get("Content-Type"))
	resp, body = send(t, http.MethodGet, s.URL, "")
	require.Equal(t, http.StatusServiceUnavailable, resp.StatusCode)
	require.Equal(t, `{"message":"httpproxy: zero endpoints currently available"}`, body)
	require.Empty(t, endpointsOf(t, p))
	require.InDelta(t, 1, testutil.ToFloat64(p.metrics.dropped.WithLabelValues("GET",
		"failed_getting_response")), 0)
	require.InDelta(t, 1, testutil.ToFloat64(p.metrics.dropped.WithLabelValues("GET",
		"zero_endpoints")), 0)

	// A refresh makes all endpoints available again.
	p.endpoints.refresh(context.Background())
	require.Len(t, endpointsOf(t, p), 4)
	// If no peer answers, there is no endpoint to forward to.
	c.set(func() { c.err = errors.New("refused") })
	p.endpoints.refresh(context.Background())
	require.Empty(t, endpointsOf(t, p))

	resp, body = send(t, http.MethodPut, s.URL, strings.Repeat("x", maxBody+1))
	require.Equal(t, http.StatusInternalServerError, resp.StatusCode)
	require.Equal(
		t,
		`{"message":"httpproxy: failed to read request body: http: request body too large"}`,
		body,
	)
}
