package access

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/logging"
)

// Sites says which web pages may call the server, and under which host names the server answers. A
// browser sends the requests of every page that its user visits, from inside the user's network. So
// without options a browser is served only for pages and names of the server itself.
type Sites struct {
	// CORS lists the sites whose pages may call. "*" accepts all.
	CORS []string
	// HostWhitelist lists more host names of the server. "*" accepts all. If there is a list, it
	// holds for programs, too.
	HostWhitelist []string
	// Own are the host names of the URLs that the server listens on and advertises.
	Own    []string
	Logger *slog.Logger
}

// monitored are pages without data of users. Load balancers and monitoring ask for them under any
// host name.
var monitored = []string{"/health", "/livez", "/readyz", "/metrics", "/version"}

// Guard refuses requests from other sites and to unknown host names.
func (s *Sites) Guard(next http.Handler) http.Handler {
	log := &logging.Repeated{Log: s.Logger}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = withCurrentPrefix(r)
		origin := r.Header.Get("Origin")
		switch host := hostName(r.Host); {
		case !s.answersUnder(host, r):
			log.Warn("rejecting HTTP request from untrusted host",
				"host", logging.Shown(host), "remote-addr", r.RemoteAddr)
			http.Error(w, misdirected(host), http.StatusMisdirectedRequest)
			return
		case !reads(r) && !s.Trusted(r):
			log.Warn("rejecting HTTP request of another site's page",
				"origin", logging.Shown(origin), "remote-addr", r.RemoteAddr)
			http.Error(w, forbidden(origin), http.StatusForbidden)
			return
		}
		if origin != "" || s.allows("*") {
			s.allowOrigin(w.Header(), origin)
		}
		if r.Method == http.MethodOptions {
			w.WriteHeader(http.StatusOK)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// reads reports whether the method of a request changes nothing.
func reads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead ||
		r.Method == http.MethodOptions
}

// answersUnder reports whether a request may use a host name.
func (s *Sites) answersUnder(host string, r *http.Request) bool {
	if r.TLS != nil || s.isOwn(host) { // with TLS, the certificate proves the name
		return true
	}
	if _, unix := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr); unix &&
		!fromBrowser(r) {
		return true
	}
	switch {
	case len(s.HostWhitelist) > 0:
		return false
	case slices.Contains(monitored, r.URL.Path) || isPrivate(host):
		return true
	case !reads(r): // a browser sends Origin with these methods
		return len(r.Header["Origin"]) == 0
	}
	return !fromBrowser(r)
}

// fromBrowser reports whether a request has a sign of a browser. A page can avoid most of them. It
// can also change Accept-Language, but cannot remove it. The fetch of Node.js sends that header,
// too, but with Sec-Fetch-Mode, which no browser sends without Sec-Fetch-Site.
func fromBrowser(r *http.Request) bool {
	has := func(name string) bool { return len(r.Header[name]) > 0 }
	return has("Origin") || has("Referer") || has("Sec-Fetch-Site") ||
		has("Accept-Language") && !has("Sec-Fetch-Mode") ||
		strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// privateDomains have no names that somebody outside of the network can register.
var privateDomains = []string{".svc", ".svc.cluster.local", ".internal", ".localhost"}

func isPrivate(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return slices.ContainsFunc(privateDomains, func(d string) bool {
		return strings.HasSuffix(host, d)
	})
}

// isOwn reports whether a host name is one of the server's. It accepts every IP address: the name
// of an attacker's site, which leads here only for a moment (DNS rebinding), is never an address.
func (s *Sites) isOwn(host string) bool {
	if host == "" || strings.EqualFold(host, "localhost") || holds(s.Own, host) {
		return true
	}
	if holds(s.HostWhitelist, host) || holds(s.HostWhitelist, "*") {
		return true
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}

// Trusted reports whether a request comes from a page that may call, or from no page at all.
// Browsers send some requests without asking first: forms, plain text, WebSockets.
func (s *Sites) Trusted(r *http.Request) bool {
	return s.allows(r.Header.Get("Origin")) || !FromOtherSite(r)
}

func (s *Sites) allows(origin string) bool { return holds(s.CORS, "*") || holds(s.CORS, origin) }

func holds(list []string, name string) bool {
	return slices.ContainsFunc(list, func(o string) bool { return strings.EqualFold(o, name) })
}

func (s *Sites) allowOrigin(h http.Header, origin string) {
	switch {
	case s.allows("*"):
		origin = "*"
	case s.allows(origin):
		h.Add("Vary", "Origin")
	default:
		return
	}
	h.Set("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE")
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Headers", "accept, content-type, authorization")
}

// withCurrentPrefix replaces the former path prefix of the gateway, /v3beta/, by /v3/.
func withCurrentPrefix(r *http.Request) *http.Request {
	rest, old := strings.CutPrefix(r.URL.Path, "/v3beta/")
	if !old {
		return r
	}
	n := new(http.Request)
	*n = *r
	u := *r.URL
	u.Path = "/v3/" + rest
	if raw, ok := strings.CutPrefix(u.RawPath, "/v3beta/"); ok {
		u.RawPath = "/v3/" + raw
	} else {
		u.RawPath = ""
	}
	n.URL = &u
	return n
}

// hostName returns a Host header without its port.
func hostName(hostport string) string {
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		return h
	}
	return strings.TrimSuffix(strings.TrimPrefix(hostport, "["), "]")
}

func misdirected(host string) string {
	return fmt.Sprintf(`The host name %q is not on this server's list.

A page in a browser can reach a server of its user's network under a name of its own (DNS rebinding, CVE-2018-5702).
Without TLS the server therefore answers browsers only under its IP addresses, localhost, the names in --advertise-client-urls
and those that it is given. If it is given any, the same holds for programs.
If clients or a proxy use this name, start the server with

	--host-whitelist=%q

or let the proxy send the server's own name.
`, host, host)
}

func forbidden(origin string) string {
	return fmt.Sprintf(`A page of %q may not change anything on this server.

If that page is one of yours, start the server with

	--cors=%q
`, origin, origin)
}
