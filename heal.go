package cairn

import (
	"context"
	"io"
	"net/http"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/peer"
)

// Heal replaces this member's data by that of another member.
func (s *Server) Heal(ctx context.Context) error {
	fetch := func(ctx context.Context, url string) (uint64, io.ReadCloser, error) {
		return admin.FetchImage(ctx, s.others.Open, s.host.ClusterID(), url)
	}
	return s.host.Heal(ctx, fetch)
}

// peerHandler returns the pages of the peer port.
func (s *Server) peerHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", s.peers.Handler())
	mux.Handle("GET "+admin.ImagePath, admin.Image{Source: s.host})
	mux.Handle("GET "+peer.DigestPath, peer.DigestHandler(s.host.ClusterID(),
		func(index uint64) (uint32, error) { return s.host.View().Digest(index) }))
	mux.Handle("GET "+peer.PathWitness, peer.WitnessHandler(s.host.Witness))
	mux.HandleFunc(inspect.PeerPath, s.inspect.ServePeer)
	return access.PeerPages(s.audit, s.keys.Guard(mux, access.PeerPageForAnyone))
}
