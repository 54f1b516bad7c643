package server

import (
	"context"
	"io"

	"github.com/cairn-kv/cairn/internal/api/admin"
)

// Heal replaces this member's data by that of another member.
func (s *Server) Heal(ctx context.Context) error {
	fetch := func(ctx context.Context, url string) (uint64, io.ReadCloser, error) {
		return admin.FetchImage(ctx, s.others.Open, s.host.ClusterID(), url)
	}
	return s.host.Heal(ctx, fetch)
}
