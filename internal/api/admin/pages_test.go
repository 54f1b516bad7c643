package admin

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/apitest"
)

// site serves the pages of a member.
type site struct {
	handler http.Handler
	level   slog.LevelVar
}

func newSite(t *testing.T, b *apitest.Member, change func(*Config)) *site {
	s := &site{}
	log := slog.New(slog.DiscardHandler)
	cfg := Config{Version: "3.7.3", Cairn: "v0.1.0", Registry: prometheus.NewRegistry(),
		Logger: log}
	if change != nil {
		change(&cfg)
	}
	users := apitest.Users(b.View, b.Read, nil)
	mux := access.NewHTTP(b.View, access.HTTPConfig{Users: users, V2: true}).NewMux()
	New(b, cfg).Routes(mux)
	mux.Handle(access.LogLevelPath, &LogLevel{Level: &s.level, Logger: log})
	mux.HandleFunc("/v3/", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "v3:"+r.URL.Path)
	})
	s.handler = (&access.Sites{Own: []string{"example.com"}, Logger: log}).Guard(mux)
	return s
}

func (s *site) do(method, target string, header ...string) *httptest.ResponseRecorder {
	return s.send(method, target, "", header...)
}

func (s *site) send(method, target, body string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	return w
}

func (s *site) metric(line string) bool {
	body := s.do("GET", "/metrics").Body.String()
	return strings.Contains("\n"+body, "\n"+line+"\n")
}

func TestPathsAndMethods(t *testing.T) {
	s := newSite(t, apitest.NewMember(t), nil)
	for _, c := range []struct {
		method, target string
		code           int
		body           string
	}{
		{"POST", "/v3beta/kv/put", 200, "v3:/v3/kv/put"},
		{"POST", "/v3/kv/put", 200, "v3:/v3/kv/put"},
		{"POST", "/v3alpha/kv/put", 404, "404 page not found\n"},
		{"GET", "/", 404, "404 page not found\n"},
		{"OPTIONS", "/v3/kv/put", 200, ""},
		{"OPTIONS", "/nowhere", 200, ""},
		{"POST", "/health", 405, "Method Not Allowed\n"},
		{"HEAD", "/readyz", 405, "Method Not Allowed\n"},
		{"HEAD", "/health", 405, "Method Not Allowed\n"}, // H-04
		{"PUT", "/version", 405, "Method Not Allowed\n"},
		{"GET", "/debug/pprof/cmdline", 404, "404 page not found\n"},
		{"GET", "/debug/requests", 404, "404 page not found\n"},
	} {
		w := s.do(c.method, c.target)
		require.Equal(t, c.code, w.Code, c.target)
		require.Equal(t, c.body, w.Body.String(), c.target)
		if c.code == 405 {
			require.Equal(t, "GET", w.Header().Get("Allow"))
		}
	}
}

// H-01: the version begins with a digit, a dot and a digit.
func TestVersion(t *testing.T) {
	m := apitest.NewMember(t)
	s := newSite(t, m, nil)
	require.Equal(t, `{"etcdserver":"3.7.3","etcdcluster":"not_decided","storage":"3.7.0","cairn":"v0.1.0"}`, s.do("GET", "/version").Body.String())
	m.Agree("3.7.0")
	w := s.do("GET", "/version")
	require.Equal(t, `{"etcdserver":"3.7.3","etcdcluster":"3.7.0","storage":"3.7.0","cairn":"v0.1.0"}`, w.Body.String())
	require.Equal(t, "application/json", w.Header().Get("Content-Type"))
}

func TestDebug(t *testing.T) {
	s := newSite(t, apitest.NewMember(t), func(c *Config) { c.Pprof, c.Traces = true, true })
	require.Equal(t, 200, s.do("GET", "/debug/pprof/cmdline").Code)
	require.Equal(t, 200, s.do("GET", "/debug/pprof/goroutine").Code)
	require.Contains(t, s.do("GET", "/debug/pprof/mutex?debug=1").Body.String(),
		"sampling period=5\n")
	require.Equal(t, 200, s.do("GET", "/debug/requests").Code)
	require.Equal(t, 200, s.do("GET", "/debug/events").Code)
	var vars struct {
		Cmdline  []string
		Memstats map[string]any
		Limit    int64 `json:"file_descriptor_limit"`
		Raft     struct {
			ID, Lead, RaftState string
			Commit, Applied     uint64
		} `json:"raft.status"`
	}
	require.NoError(t, json.Unmarshal(s.do("GET", "/debug/vars").Body.Bytes(), &vars))
	require.NotEmpty(t, vars.Cmdline)
	require.NotEmpty(t, vars.Memstats)
	require.Positive(t, vars.Limit)
	require.Equal(t, "a1", vars.Raft.ID)
	require.Equal(t, "StateLeader", vars.Raft.RaftState)
	require.EqualValues(t, 1, vars.Raft.Applied)
}

func TestMetricsPage(t *testing.T) {
	s := newSite(t, apitest.NewMember(t), nil)
	// OpenMetrics would rename etcd_server_health_success.
	w := s.do("GET", "/metrics", "Accept", "application/openmetrics-text; version=1.0.0")
	require.Equal(t, 200, w.Code)
	require.Contains(t, w.Header().Get("Content-Type"), "text/plain; version=0.0.4")
	require.Contains(t, w.Body.String(), "\netcd_server_health_success 0\n")
	require.Contains(t, w.Body.String(), "\nos_fd_used ")
	require.Contains(t, w.Body.String(), "\npromhttp_metric_handler_requests_total{code=\"200\"} ")
}

// H-06: the form of /debug/vars.
func TestDebugVarsForm(t *testing.T) {
	s := newSite(t, apitest.NewMember(t), nil)
	w := s.do("GET", "/debug/vars")
	require.Equal(t, "application/json; charset=utf-8", w.Header().Get("Content-Type"))
	lines := strings.Split(strings.TrimSuffix(w.Body.String(), "\n"), "\n")
	require.Equal(t, "{", lines[0])
	require.Equal(t, "}", lines[len(lines)-1])
	for _, name := range []string{"cmdline", "memstats", "file_descriptor_limit", "raft.status"} {
		n := 0
		for _, l := range lines {
			if strings.HasPrefix(l, `"`+name+`": `) {
				n++
			}
		}
		require.Equal(t, 1, n, name)
	}
}

// H-07: the level of the log. R-12: the route.
func TestLogLevelRules(t *testing.T) {
	s := newSite(t, apitest.NewMember(t), nil)
	for _, c := range []struct {
		method, body string
		status       int
		want         string
		level        slog.Level
	}{
		{"PUT", `{"Level":"DEBUG"}`, 204, "", slog.LevelDebug},
		{"PUT", `{"level":"warning"}`, 204, "", slog.LevelWarn},
		{"PUT", `{"Level":"c"}`, 204, "", slog.LevelError},
		{"PUT", `{"Level":"N"}`, 204, "", slog.LevelInfo},
		{"PUT", `{"Level":"TRACE"}`, 204, "", slog.LevelDebug},
		{"PUT", `{"Level":"Error"}`, 204, "", slog.LevelError},
		{"PUT", `{"Level":"INFO"}`, 204, "", slog.LevelInfo},
		{"PUT", `{"Level":"LOUD"}`, 400, `{"message":"Invalid log level LOUD"}`, slog.LevelInfo},
		{"PUT", `{"Level":""}`, 400, `{"message":"Invalid log level "}`, slog.LevelInfo},
		{"PUT", `loud`, 400, `{"message":"Invalid json body"}`, slog.LevelInfo},
		{"GET", ``, 405, "Method Not Allowed\n", slog.LevelInfo},
	} {
		w := s.send(c.method, access.LogLevelPath, c.body)
		require.Equal(t, c.status, w.Code, c.body)
		require.Equal(t, c.want, w.Body.String(), c.body)
		require.Equal(t, c.level, s.level.Level(), c.body)
		if c.status == http.StatusMethodNotAllowed {
			require.Equal(t, "PUT", w.Header().Get("Allow"))
		}
	}
}
