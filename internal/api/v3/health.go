package v3

import (
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Health tells whether the member can serve its clients.
type Health interface {
	// Health also returns a channel that is closed at the next change.
	Health() (_ wire.Health, changed <-chan struct{})
	// Verdict is Health, but it does not depend on --redirect-clients.
	Verdict() wire.Verdict
	DiskFull() bool
}

// followHealth moves streams, and updates gRPC's health service, until the server stops.
func (s *Server) followHealth() {
	g := s.interceptor
	for {
		h, changed := g.cfg.Health.Health()
		s.publishHealth()
		g.redirects.FollowHealth(h, g.cfg.ElectionTimeout)
		var again <-chan time.Time // for the streams that have stayed, or begin meanwhile
		if h.Sick() {
			again = time.After(g.cfg.ElectionTimeout / 10)
		}
		select {
		case <-s.quit:
			return
		case <-changed:
		case <-again:
		}
	}
}

// publishHealth updates gRPC's health service.
func (s *Server) publishHealth() {
	s.publishing.Lock()
	defer s.publishing.Unlock()
	v := s.interceptor.cfg.Health.Verdict()
	state := grpc_health_v1.HealthCheckResponse_SERVING
	if v.Stage != wire.StageWell || s.Obstacle() != "" {
		state = grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	s.health.SetServingStatus("", state)
}
