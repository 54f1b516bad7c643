//go:build e2e

package release

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// load makes the metrics appear that need a call.
func (s *survey) load() {
	for _, m := range s.group.Members {
		c := connect(s.t, m.URL())
		c.writeKeys(m.Name + "/")
		c.v2("root", http.MethodPut, "keys/key", "value=v")
	}
}

// methods sends each gRPC method a message that cannot be read, so that nothing changes.
func (s *survey) methods() {
	c := connect(s.t, s.group.Members[0].URL())
	broken := &emptypb.Empty{}
	broken.ProtoReflect().SetUnknown([]byte{0xff})
	exists := func(method string) bool {
		ctx, cancel := context.WithCancel(c.ctx)
		defer cancel()
		both := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
		stream := must(c.ActiveConnection().NewStream(ctx, both, method))(s.t)
		_ = stream.SendMsg(broken) // RecvMsg returns the error
		_ = stream.CloseSend()
		code := status.Code(stream.RecvMsg(&emptypb.Empty{}))
		require.NoError(s.t, ctx.Err(), method)
		return code != codes.Unimplemented
	}
	require.False(s.t, exists("/etcdserverpb.KV/NoSuchMethod"))
	require.False(s.t, exists("/no.Such/Service"))
	for _, method := range slices.AppendSeq(s.want.of("grpc"), maps.Keys(access.Methods)) {
		if exists(method) {
			s.found.add("grpc", method)
		}
	}
}

// paths are the routes that a new record asks for, by their prefix. A server cannot list them.
var paths = map[string]string{
	"/": "health livez readyz version metrics ui/ config/local/log cairn/report " +
		"cairn/v1/session/certificate cairn/v1/session/end livez/serializable_read kv/name",
	"/readyz/": "data_corruption linearizable_read non_learner serializable_read",
	"/debug/":  "vars requests events pprof/ pprof/cmdline pprof/goroutine pprof/heap pprof/symbol",
	"/v2/": "keys keys/name members members/leader members/1 machines stats/self stats/leader " +
		"stats/store auth/enable auth/users auth/users/name auth/roles auth/roles/name",
	"/v3/":                "watch lock/lock lock/unlock",
	"/v3/kv/":             "range put deleterange txn compaction lease/revoke lease/timetolive lease/leases",
	"/v3/lease/":          "grant revoke keepalive timetolive leases",
	"/v3/election/":       "campaign proclaim leader observe resign",
	"/v3/cluster/member/": "add remove update list promote",
	"/v3/maintenance/": "alarm status defragment hash hashkv snapshot transfer-leadership " +
		"downgrade",
	"/v3/auth/":         "enable disable status authenticate",
	"/v3/auth/user/":    "add get list delete changepw grant revoke",
	"/v3/auth/role/":    "add get list delete grant revoke",
	"/cairn/v1/limits/": "set remove list",
	"/cairn/v1/inspect/": "cluster tree keys search history watchers leases events access audit " +
		"changes revision " +
		"locks services overview",
}

// pages finds the routes and the metrics of members and of both proxies.
func (s *survey) pages() {
	routes := s.want.of("route member")
	for prefix, names := range paths {
		for name := range strings.FieldsSeq(names) {
			onlyGet := prefix == "/debug/" || name == "metrics" || name == "members/leader"
			for _, method := range []string{"GET", "PUT", "POST", "DELETE"} {
				if method == "GET" || !onlyGet {
					routes = append(routes, method+" "+prefix+name)
				}
			}
		}
	}
	var members []string
	for _, m := range s.group.Members {
		s.routes("member", m.URL(), routes...)
		members = append(members, m.URL()+"/metrics")
	}
	s.metrics("member", members...)

	audited := process.StartSingle(s.t, "--audit-log", filepath.Join(s.t.TempDir(), "audit"))
	s.metrics("audit", audited.URL()+"/metrics")

	proxy := process.StartSingle(s.t, "--proxy", "on", "--initial-cluster", s.group.Initial())
	s.routes("proxy", proxy.URL(), "GET /v2/keys", "POST /v3/kv/range",
		"GET /v2/config/local/proxy")
	s.metrics("proxy", proxy.URL()+"/metrics")

	url := s.startGRPCProxy()
	s.routes("grpc-proxy", url, "GET /health", "GET /metrics", "GET /proxy/health",
		"POST /v3/kv/range")
	s.metrics("grpc-proxy", url+"/proxy/metrics")
}

func (s *survey) startGRPCProxy() (url string) {
	addr := process.FreeAddr(s.t)
	cmd := exec.CommandContext(s.t.Context(), process.Binary, "grpc-proxy", "start",
		"--endpoints", s.group.Members[0].URL(), "--listen-addr", addr,
		"--advertise-client-url", addr)
	cmd.Dir = s.t.TempDir()
	var proxy process.Server
	require.NoError(s.t, proxy.Run(cmd))
	s.t.Cleanup(proxy.Kill)
	c := connect(s.t, "http://"+addr)
	must(c.Get(c.ctx, "key"))(s.t)
	return c.url
}

func (s *survey) request(method, url, body string) (status int, text string) {
	r := must(http.NewRequestWithContext(testtime.Context(s.t), method, url,
		strings.NewReader(body)))(s.t)
	r.Close = true // a stream that fails ends its connection
	resp := must(http.DefaultClient.Do(r))(s.t)
	defer func() { _ = resp.Body.Close() }()
	return resp.StatusCode, string(must(io.ReadAll(resp.Body))(s.t))
}

// noSuchObject is in the answer 404 of a route that exists.
var noSuchObject = regexp.MustCompile(`Key not found|No such member|does(n't| not) exist`)

// routes sends each route a body that cannot be read.
func (s *survey) routes(server, url string, routes ...string) {
	exists := func(route string) bool {
		method, path, _ := strings.Cut(route, " ")
		status, text := s.request(method, url+path, "}")
		return status != http.StatusMethodNotAllowed && status != http.StatusNotImplemented &&
			(status != http.StatusNotFound || noSuchObject.MatchString(text))
	}
	for prefix := range paths {
		require.False(s.t, exists("GET "+prefix+"none") || exists("POST "+prefix+"none"), prefix)
	}
	for _, route := range slices.Compact(slices.Sorted(slices.Values(routes))) {
		if exists(route) {
			s.found.add("route", server, route)
		}
	}
}

var (
	// The names of Go's runtime and of the process belong to Prometheus' library.
	metricType  = regexp.MustCompile(`(?m)^# TYPE ((?:cairn|etcd|grpc|os)_\w+) (\w+)`)
	metricRow   = regexp.MustCompile(`(?m)^((?:cairn|etcd|grpc|os)_\w+)(\{.*)`)
	metricLabel = regexp.MustCompile(`[{,](\w+)="`)
	// As in etcd, these appear only after a fault between members, which a busy machine can cause.
	// A record must not have them: the next survey would miss them. addTexts covers their names.
	metricOfAFault = regexp.MustCompile(`^etcd_network_(disconnected_peers|snapshot)_`)
)

// metrics reads pages until they have all recorded metrics: some appear after a timer.
func (s *survey) metrics(server string, urls ...string) {
	add := func(name, detail string) {
		if metricOfAFault.MatchString(name) {
			return
		}
		if server != "audit" || strings.Contains(name, "audit") {
			s.found.add("metric", server, name, detail)
		}
	}
	missing := func(fact string) bool { return !s.found["metric "+server+" "+fact] }
	// The comparison with the record names each metric that stays away.
	_ = testtime.Poll(s.t.Context(), func() error {
		for _, url := range urls {
			_, text := s.request(http.MethodGet, url, "")
			for _, m := range metricType.FindAllStringSubmatch(text, -1) {
				add(m[1], m[2])
			}
			for _, m := range metricRow.FindAllStringSubmatch(text, -1) {
				for _, label := range metricLabel.FindAllStringSubmatch(m[2], -1) {
					add(m[1], "{"+label[1]+"}")
				}
			}
		}
		if slices.ContainsFunc(s.want.of("metric "+server), missing) {
			return errors.New("a metric is missing")
		}
		return nil
	})
}
