package access

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
)

// PeerPages is in front of the peer port. It answers requests for pages that have no row in the
// table as not found, and writes the records that the rows ask for. log is nil without an audit
// log.
func PeerPages(log *audit.Log, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page, path, ok := row(peerPages, r.URL.Path)
		if !ok {
			http.NotFound(w, r)
			return
		}
		if log == nil {
			next.ServeHTTP(w, r)
			return
		}
		a := &recorder{ResponseWriter: w, log: log, rec: audit.Record{
			Began:  time.Now(),
			API:    "peer",
			Class:  page.Audit,
			Method: methodName(r) + " " + path,
			From:   r.RemoteAddr,
			Client: address.Network(r.RemoteAddr),
		}}
		next.ServeHTTP(a, r)
		a.write(http.StatusOK)
	})
}

// ForProvenMembers refuses a request whose page needs the proof of a member, if prove fails.
func (g *GRPC) ForProvenMembers(next http.Handler, prove func(*http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.needsProof(r) {
			if err := prove(r); err != nil {
				// After 404, a member would take this one for an etcd.
				http.Error(w, "only for members: "+err.Error(), http.StatusUnauthorized)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

func (g *GRPC) needsProof(r *http.Request) bool {
	page, _, _ := row(peerPages, r.URL.Path)
	if page.Permission != MemberOrAdministrator {
		return page.Permission == ProvenMember
	}
	md := metadata.Pairs("token", r.Header.Get("Authorization"))
	return g.Check(metadata.NewIncomingContext(r.Context(), md), Administrator) != nil
}

// PeerRoutes lists the paths of the peer port, in any order.
func PeerRoutes() []string { return slices.Collect(maps.Keys(peerPages)) }

// OpenPeerPages lists the paths of the peer port that are not only for members, in any order.
func OpenPeerPages() (paths []string) {
	for path, page := range peerPages {
		if page.Permission == Anyone {
			paths = append(paths, path)
		}
	}
	return paths
}

// PeerPageForAnyone reports whether the peer port answers a request of a sender that has not proved
// to be a member.
func PeerPageForAnyone(r *http.Request) bool {
	page, _, _ := row(peerPages, r.URL.Path)
	return page.Permission == Anyone && (r.Method == http.MethodGet || r.Method == http.MethodHead)
}
