//go:build e2e

package listeners

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/gateway"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/api/webprograms"
	"github.com/cairn-kv/cairn/internal/api/webundo"
)

// gatewayRoutes reads the router of the JSON gateway. Its library has no call that lists routes.
func gatewayRoutes(t *testing.T) (paths []string) {
	g, err := gateway.New(rpc.NewServer(rpc.Config{}), gateway.Config{})
	require.NoError(t, err)
	defer g.Close()
	byMethod := reflect.ValueOf(g).Elem().FieldByName("mux").Elem().FieldByName("handlers")
	for method, handlers := range byMethod.Seq2() {
		require.Equal(t, post, method.String())
		for i := range handlers.Len() {
			pattern := handlers.Index(i).FieldByName("pat").Addr().UnsafePointer()
			paths = append(paths, (*runtime.Pattern)(pattern).String())
		}
	}
	return paths
}

// expand replaces a route that stands for another router by the routes of that router.
func expand(routes []string, prefix string, below []string) []string {
	routes = slices.DeleteFunc(routes, func(route string) bool { return route == prefix })
	for _, name := range below {
		routes = append(routes, prefix+name)
	}
	return routes
}

func routesOf(pages []page) (routes []string) {
	for _, p := range pages {
		routes = append(routes, p.route)
	}
	return slices.Compact(slices.Sorted(slices.Values(routes)))
}

// A server refuses or panics at a route that these lists lack.
func TestTheTableHasEachRoute(t *testing.T) {
	const advice = "A has the routes of the server, and B the rows of table_test.go"
	c := &cluster{}
	var methods, paths []string
	for _, m := range c.methods() {
		methods, paths = append(methods, m.name), append(paths, strings.Fields(m.paths)...)
	}
	assert.ElementsMatch(t, slices.Collect(maps.Keys(access.Methods)), methods, advice)
	assert.ElementsMatch(t, gatewayRoutes(t), paths, advice)
	assert.ElementsMatch(t, access.ProxyRoutes(), routesOf(proxyPages), advice)
	assert.ElementsMatch(t, expand(access.PeerRoutes(), inspect.PeerPath, inspect.Questions()),
		routesOf(c.peerPages()), advice)

	rows := map[string]bool{
		"* /v3/": true, "* " + access.InspectPath: true, "* " + access.LimitsPath: true, // gateway
	}
	for _, p := range c.clientPages() {
		rows[p.method+" "+p.route], rows["* "+p.route] = true, true
	}
	routes := expand(access.Routes(), post+" "+access.UndoPath, webundo.Routes())
	for _, route := range expand(routes, post+" "+access.QueuePath, webprograms.QueueRoutes()) {
		assert.True(t, rows[route], "add a row for %s to table_test.go", route)
	}
}
