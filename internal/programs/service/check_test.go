package service

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	grpchealth "google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestChecks(t *testing.T) {
	pages := http.NewServeMux()
	pages.HandleFunc("/good", func(http.ResponseWriter, *http.Request) {})
	pages.Handle("/moved", http.RedirectHandler("/missing", http.StatusFound))
	pages.Handle("/away", http.RedirectHandler("http://localhost:1/missing", http.StatusFound))
	pages.HandleFunc("shop.example/named", func(http.ResponseWriter, *http.Request) {})
	plain, secure := httptest.NewServer(pages), httptest.NewTLSServer(pages)
	defer plain.Close()
	defer secure.Close()

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server, states := grpc.NewServer(), grpchealth.NewServer()
	states.SetServingStatus("shop.Orders", healthpb.HealthCheckResponse_NOT_SERVING)
	healthpb.RegisterHealthServer(server, states)
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()

	web, rpc, closed := plain.Listener.Addr().String(), listener.Addr().String(), ports.Free(t)
	for _, c := range [][3]string{
		{"", web, ""},
		{"", closed, "dial tcp " + closed},
		{web, closed, ""},
		{"/good", web, ""},
		{"/moved", web, "has answered with the status 404"},
		{"/away", web, ""},
		{"/named", web, "has answered with the status 404"},
		{"/missing", web, "has answered with the status 404"},
		{"http://" + strings.TrimPrefix(web, "127.0.0.1") + "/good", closed, ""},
		{secure.URL + "/good", closed, ""},
		{"grpc://", rpc, ""},
		{"grpc://" + rpc + "/shop.Orders", closed, "has answered NOT_SERVING"},
		{"grpcs://", rpc, "handshake"},
	} {
		check, err := ParseCheck(c[0], Target{Addr: c[1]})
		require.NoError(t, err, c)
		if err := check(testtime.Context(t)); c[2] == "" {
			require.NoError(t, err, c)
		} else {
			require.ErrorContains(t, err, c[2], c)
		}
	}

	for health, target := range map[string]Target{
		"/named":  {Addr: secure.Listener.Addr().String(), TLS: true, Host: "shop.example"},
		"grpc://": {Addr: rpc, Host: "shop.example"},
	} {
		check, err := ParseCheck(health, target)
		require.NoError(t, err, health)
		require.NoError(t, check(testtime.Context(t)), health)
	}
}

func TestWhatIsNoCheck(t *testing.T) {
	for _, health := range []string{"healthz", "a:1/healthz", "ftp://a:1", "grpc://a",
		"http://a:99999", "curl -f localhost"} {
		_, err := ParseCheck(health, Target{Addr: "a:1"})
		require.ErrorContains(t, err, "is no health check", health)
	}
}

func TestChecksAreQuickOnlyUntilTheFirstGoodOne(t *testing.T) {
	const ms, s, never = time.Millisecond, time.Second, time.Hour
	for name, c := range map[string]struct{ goodFrom, goodUntil, at, pause time.Duration }{
		"a quick start":        {never, never, 500 * ms, 50 * ms},
		"a slow start":         {never, never, time.Minute, 200 * ms},
		"a program that waits": {never, never, 3 * time.Minute, s},
		"a healthy program":    {300 * ms, never, s, s},
		"a later failure":      {300 * ms, 2 * s, 5 * s, s},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			results := Check(func(context.Context) error {
				if age := time.Since(began); age < c.goodFrom || age >= c.goodUntil {
					return errors.New("not healthy")
				}
				return nil
			}).repeat(t.Context(), defaultCheckPause)
			for time.Since(began) < c.at {
				<-results
			}
			last := time.Now()
			<-results
			require.Equal(t, c.pause, time.Since(last), name)
		})
	}
}
