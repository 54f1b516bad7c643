package clustersecret

import (
	"context"
	"net"
	"net/http"

	"github.com/cairn-kv/cairn/internal/base/logging"
)

type contextKey struct{}

// Context is for http.Server.ConnContext. Through it, Guard knows whether a request comes from a
// member.
func Context(ctx context.Context, c net.Conn) context.Context {
	if m, ok := c.(*Conn); ok && m.member {
		return context.WithValue(ctx, contextKey{}, m)
	}
	return ctx
}

// Proved reports whether the sender of a request has proved that it knows the secret.
func Proved(r *http.Request) bool { return r.Context().Value(contextKey{}) != nil }

// Guard returns a handler that passes the requests of members to h. It passes requests of others
// only if open allows them. It refuses all others before reading their body.
func (k *Keys) Guard(h http.Handler, open func(*http.Request) bool) http.Handler {
	if k == nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !Proved(r) && !open(r) && !k.now().Open {
			k.refusals.Warn("rejected a request on the peer port: "+
				"the sender does not know the cluster secret",
				"remote-addr", r.RemoteAddr, "path", logging.Shown(r.URL.Path))
			// The status must not be 403 or 410: etcd would think that it was removed from the
			// cluster, and stop.
			w.Header().Set("Connection", "close")
			http.Error(w,
				"this cluster has a secret: start the sender with --cluster-secret-file",
				http.StatusUnauthorized)
			return
		}
		h.ServeHTTP(w, r)
	})
}
