//go:build e2e

package listeners

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/internal/api/access"
)

// caller has no permission.
type caller struct {
	name   string
	token  string      // for the v3 API
	header http.Header // of each request of HTTP
	// refusal is the status that a port must give a browser. It is 0 for programs.
	refusal int
}

func (c *cluster) callers(t *testing.T) []caller {
	eve := caller{name: "a user without a role",
		header: http.Header{"Authorization": {basic("eve", "eve")}}}
	if login, err := c.root.Authenticate(t.Context(), "eve", "eve"); err == nil {
		eve.token = login.Token
	}
	require.Equal(t, c.v3, eve.token != "")
	const site = "foreign.example"
	return []caller{
		{name: "a stranger", header: http.Header{}},
		eve,
		{name: "a page of another site", refusal: http.StatusForbidden, header: http.Header{
			"Origin": {"http://" + site}, "Sec-Fetch-Site": {"cross-site"}}},
		{name: "a page whose name leads here", refusal: http.StatusMisdirectedRequest,
			header: http.Header{"Host": {site}, "Origin": {"http://" + site},
				"Sec-Fetch-Site": {"same-origin"}}},
	}
}

// monitored are the pages that answer under any name, because load balancers ask for them.
var monitored = []string{"/health", "/livez", "/readyz", "/metrics", "/version"}

// judge checks one response.
func (c *cluster) judge(t *testing.T, what string, of rule, r response, markers []string) {
	t.Helper()
	assert.Empty(t, markersIn(r.body, markers), "%s shows these markers", what)
	if of == refuses || of == forMembers || (of == guardsV3 && c.v3) {
		assert.False(t, r.accepted, "%s is accepted: %.200q", what, r.body)
	}
}

func (c *cluster) visit(t *testing.T, addr string, who caller, pages []page, markers []string) {
	for _, p := range pages {
		header := who.header.Clone()
		// Each user may sign out, and the other pages would then get a token that has ended.
		if who.token != "" && !strings.HasPrefix(p.route, "/v2/") && p.route != access.SignOutPath {
			header.Set("Authorization", who.token)
		}
		what := fmt.Sprintf("%s %s%s for %s", p.method, p.route, p.below, who.name)
		r := send(t, p.method, "http://"+addr+p.route+p.below, p.body, header)
		c.judge(t, what, p.rule, r, markers)
		switch {
		case who.refusal == 0 && p.rule == forMembers:
			assert.Equal(t, http.StatusUnauthorized, r.status, what)
		case who.refusal == 0:
		case who.refusal == http.StatusForbidden && (p.method == get || p.method == head):
			// The browser hides the response from the page.
		case slices.Contains(monitored, p.route):
		default:
			assert.Equal(t, who.refusal, r.status, what)
		}
	}
}

// clientRoutes returns the pages for clients, with those of the JSON gateway.
func (c *cluster) clientRoutes() []page {
	pages := c.clientPages()
	for _, m := range c.methods() {
		for path := range strings.FieldsSeq(m.paths) {
			pages = append(pages, page{path, post, "", m.rule, m.request.json})
			if rest, found := strings.CutPrefix(path, "/v3/"); found {
				pages = append(pages, page{"/v3beta/" + rest, post, "", m.rule, m.request.json})
			}
		}
	}
	return pages
}

func connect(t *testing.T, addr string) *grpc.ClientConn {
	conn := must(grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials())))
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (c *cluster) visitClientPort(t *testing.T, name string) {
	addr, pages := c.ports[name], c.clientRoutes()
	if strings.Contains(name, "proxy") {
		// A proxy answers for its profiles itself, and has no users.
		pages = slices.DeleteFunc(pages, func(p page) bool { return p.route == "/debug/" })
		pages = append(pages, proxyPages...)
	}
	for _, who := range c.callers(t) {
		c.visit(t, addr, who, pages, c.protected())
		if strings.HasPrefix(name, "client port") {
			c.visitWebSockets(t, addr, who)
		}
		if who.refusal != 0 || strings.HasPrefix(name, "metrics") || name == httpPort {
			continue // none of them speaks gRPC
		}
		conn := connect(t, addr)
		for _, m := range c.methods() {
			c.judge(t, m.name+" for "+who.name, m.rule, call(t, conn, m, who.token), c.protected())
		}
	}
}

// visitPeerPort sends all that a stranger can learn from the list of members.
func (c *cluster) visitPeerPort(t *testing.T) {
	follower := strconv.FormatUint(c.follower, 16)
	for _, who := range c.callers(t) {
		who.header.Set("X-Etcd-Cluster-ID", strconv.FormatUint(c.id, 16))
		who.header.Set("X-Server-From", follower)
		who.header.Set("X-Server-Version", "3.7.0")
		who.header.Set("X-PeerURLs", c.nowhere)
		c.visit(t, c.leader.Peer, who, c.peerPages(), allMarkers)
	}
	c.requireNoTrace(t)
}

func TestNoPortGivesDataWithoutAPermission(t *testing.T) {
	for name, with := range map[string]users{
		"v3 users": {v3: true}, "v2 users": {v2: true}, "both": {v3: true, v2: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, with)
			before := c.state(t)
			t.Run("peer port", c.visitPeerPort)
			t.Run("joiner", c.visitJoiner)
			t.Run("standby", c.visitStandby)
			for _, port := range slices.Sorted(maps.Keys(c.ports)) {
				t.Run(port, func(t *testing.T) { c.visitClientPort(t, port) })
			}
			require.Equal(t, before, c.state(t))
		})
	}
}

// A request that gives root nothing would prove nothing about a stranger.
func TestRootGetsTheMarkersWithTheSameRequests(t *testing.T) {
	t.Parallel()
	c := newCluster(t, users{v3: true, v2: true})
	token := must(c.root.Authenticate(t.Context(), "root", password)).Token
	conn := connect(t, c.leader.Client)
	found := map[string]bool{}
	for _, m := range c.methods() {
		if !m.showRoot {
			continue
		}
		responses := []response{call(t, conn, m, token)}
		for path := range strings.FieldsSeq(m.paths) {
			responses = append(responses, send(t, post, c.leader.URL()+path, m.request.json,
				http.Header{"Authorization": {token}}),
				send(t, post, c.leader.URL()+strings.Replace(path, "/v3/", "/v3beta/", 1),
					m.request.json, http.Header{"Authorization": {token}}),
				callWebSocket(t, c.leader.Client, path, m.request.json, caller{token: token}))
		}
		for _, r := range responses {
			markers := markersIn(r.body, allMarkers)
			assert.NotEmpty(t, markers, "%s: %.300q", m.name, r.body)
			for _, marker := range markers {
				found[marker] = true
			}
		}
	}
	assert.ElementsMatch(t, allMarkers, slices.Collect(maps.Keys(found)))
}
