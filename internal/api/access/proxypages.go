package access

import (
	"net/http"
	"slices"
	"strings"
)

const profilesPath = "/debug/pprof/"

// proxyPages has the pages of the proxies. A proxy checks no caller. So each page either has no
// data of users, or passes the request to a member.
var proxyPages = []string{
	"/", // passes the request on
	"/v3/",
	"/health",
	"/metrics",
	"/proxy/health",
	"/proxy/metrics",
	"/v2/config/local/proxy",
	profilesPath,
}

// ProxyRoutes lists the paths of the proxies.
func ProxyRoutes() []string { return slices.Clone(proxyPages) }

// ProxyMux is an http.ServeMux for the pages of a proxy. Its zero value is ready.
type ProxyMux struct {
	mux  http.ServeMux
	rest http.Handler // the page "/", or nil
}

// Handle adds a page. A page without a row is a mistake in the program: it panics.
func (m *ProxyMux) Handle(path string, page http.Handler) {
	listed := func(row string) bool {
		return row == path || (row == profilesPath && strings.HasPrefix(path, row))
	}
	if !slices.ContainsFunc(proxyPages, listed) {
		panic("access: the page " + path + " has no row in internal/api/access/proxypages.go")
	}
	if path == "/" {
		m.rest = page
	}
	m.mux.Handle(path, page)
}

// HandleFunc adds a page.
func (m *ProxyMux) HandleFunc(path string, page http.HandlerFunc) { m.Handle(path, page) }

// ServeHTTP implements http.Handler.
func (m *ProxyMux) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// A ServeMux would redirect a key with "//" or ".." to another key.
	if m.rest != nil && strings.HasPrefix(r.URL.Path, PlainPath) {
		m.rest.ServeHTTP(w, r)
		return
	}
	m.mux.ServeHTTP(w, r)
}
