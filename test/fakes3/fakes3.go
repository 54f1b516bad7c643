// Package fakes3 gives a test, and the processes that it starts, an S3 server on loopback.
package fakes3

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/stretchr/testify/require"
)

const bucket = "cairn-test"

// URL names the bucket that the server has.
const URL = "s3://" + bucket

// Server can refuse requests.
type Server struct {
	admit atomic.Pointer[func(*http.Request) bool]
}

// Admit sets the function that sees each request first. If it returns false, the connection breaks.
func (s *Server) Admit(f func(*http.Request) bool) { s.admit.Store(&f) }

// SetKeyServices gives one address to each service that Amazon's SDK may ask for credentials.
// Without these variables, the SDK asks Amazon, or the metadata service of the machine. Only the
// role of a container has no default address.
func SetKeyServices(t testing.TB, url string) {
	for _, service := range []string{"STS", "SSO", "SSO_OIDC", "SIGNIN"} {
		t.Setenv("AWS_ENDPOINT_URL_"+service, url)
	}
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", url)
}

// Start starts a server, and replaces all AWS_* variables. If port is not 0, the server passes the
// requests on to a real one at that port of 127.0.0.1.
func Start(t testing.TB, port int) *Server {
	backend := s3mem.New()
	require.NoError(t, backend.CreateBucket(bucket))
	s, handler := &Server{}, gofakes3.New(backend).Server()
	if port != 0 {
		proxy := httputil.NewSingleHostReverseProxy(
			&url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", port)})
		proxy.ErrorLog = log.New(io.Discard, "", 0) // a reader cancels what it has asked ahead
		handler = proxy
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if admit := s.admit.Load(); admit != nil && !(*admit)(r) {
			panic(http.ErrAbortHandler)
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_ENDPOINT_URL", server.URL)
	t.Setenv("AWS_REGION", "us-east-1")
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test-secret")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	unexpected := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a request for credentials has no mock: %s %s", r.Method, r.URL.Path)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(unexpected.Close)
	SetKeyServices(t, unexpected.URL)
	return s
}
