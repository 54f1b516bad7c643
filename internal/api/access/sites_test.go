package access

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	quiet = slog.New(slog.DiscardHandler)
	ok    = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
)

// guarded sends a request through Guard.
func guarded(s *Sites, method, target string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	s.Guard(ok).ServeHTTP(w, r)
	return w
}

// C-07: host names. Without a list, only the server's own names are accepted.
func TestHostWhitelist(t *testing.T) {
	for _, c := range []struct {
		list []string
		host string
		code int
	}{
		{nil, "evil.example", 421},
		{nil, "127.0.0.1:2379", 200},
		{nil, "[::1]:2379", 200},
		{nil, "localhost:2379", 200},
		{nil, "own.example:2379", 200},
		{nil, "1.2.3.4.evil.example", 421},
		{[]string{"*"}, "evil.example", 200},
		{[]string{"good.example"}, "good.example", 200},
		{[]string{"good.example"}, "GOOD.example:2379", 200},
		{[]string{"good.example"}, "evil.example:2379", 421},
		{[]string{"good.example"}, "good.example.evil", 421},
		{[]string{"good.example"}, "own.example", 200},
		{[]string{"::1"}, "[::1]:2379", 200},
		{[]string{"::1"}, "[::1]", 200},
		{[]string{"a", "b"}, "b", 200},
	} {
		s := &Sites{HostWhitelist: c.list, Own: []string{"own.example"}, Logger: quiet}
		ask := func(path string) *httptest.ResponseRecorder {
			r := httptest.NewRequest("GET", path, nil)
			r.Host = c.host
			if c.list == nil {
				r.Header.Set("Accept-Language", "en") // a page cannot remove it
			}
			w := httptest.NewRecorder()
			s.Guard(ok).ServeHTTP(w, r)
			return w
		}
		w := ask("/v3/x")
		require.Equal(t, c.code, w.Code, "%v %s", c.list, c.host)
		if c.code == 421 {
			require.Contains(t, w.Body.String(), "CVE-2018-5702")
			require.Contains(t, w.Body.String(), `--host-whitelist="`)
		}
		if c.list == nil {
			c.code = 200 // monitoring may use any name, unless there is a list
		}
		require.Equal(t, c.code, ask("/version").Code)
	}
}

// C-01 C-02 C-03 C-04: which sites' pages may call. Without a list, only the server's own pages
// may.
func TestCORS(t *testing.T) {
	for _, c := range []struct {
		list          []string
		origin, allow string
		trusted       bool
	}{
		{nil, "", "", true},
		{nil, "http://a", "", false},
		{nil, "null", "", false},
		{nil, "http://127.0.0.1:8080", "", false}, // another port is another site
		{nil, "http://127.0.0.1", "", true},       // a page from the server itself
		{[]string{"*"}, "http://a", "*", true},
		{[]string{"*"}, "", "*", true},
		{[]string{"http://a"}, "http://a", "http://a", true},
		{[]string{"http://a"}, "http://b", "", false},
		{[]string{"http://a"}, "http://127.0.0.1", "", true},
		{[]string{"http://a"}, "", "", true},
	} {
		s := &Sites{CORS: c.list, Logger: quiet}
		header := []string{"Content-Type", "text/plain"} // needs no preflight request
		if c.origin != "" {
			header = append(header, "Origin", c.origin)
		}
		for _, method := range []string{"GET", "OPTIONS", "POST", "PUT", "DELETE"} {
			w := guarded(s, method, "http://127.0.0.1/v3/x", header...)
			if !c.trusted && method != "GET" && method != "OPTIONS" {
				require.Equal(t, 403, w.Code)
				require.Contains(t, w.Body.String(), `--cors="`+c.origin+`"`)
				continue
			}
			require.Equal(t, 200, w.Code)
			require.Equal(t, c.allow, w.Header().Get("Access-Control-Allow-Origin"), "%v %s", c.list,
				c.origin)
			if c.allow != "" {
				require.Equal(t, "POST, GET, OPTIONS, PUT, DELETE", w.Header().Get("Access-Control-Allow-Methods"))
				require.Equal(t, "accept, content-type, authorization", w.Header().Get("Access-Control-Allow-Headers"))
			}
		}
		r := httptest.NewRequest("GET", "http://127.0.0.1/v3/watch", nil)
		if c.origin != "" {
			r.Header.Set("Origin", c.origin)
		}
		require.Equal(t, c.trusted, s.Trusted(r), "%v %s", c.list, c.origin)
	}
	s := &Sites{Logger: quiet}
	require.Equal(t, 403, guarded(s, "POST", "http://127.0.0.1/v3/x", "Sec-Fetch-Site",
		"cross-site").Code)
}
