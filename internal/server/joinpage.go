package server

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// sightWithin is how long a process may take to say who it is.
const sightWithin = 2 * time.Second

// sight asks at all URLs at the same time. from is that of peer.Client.Presence.
func sight(
	ctx context.Context, others *peer.Client, urls []string, from ...string,
) []bootstrap.Sighting {
	ctx, cancel := context.WithTimeout(ctx, sightWithin)
	defer cancel()
	all := make([]bootstrap.Sighting, len(urls))
	var asking sync.WaitGroup
	for i, url := range urls {
		asking.Go(func() {
			p, err := others.Presence(ctx, url, from...)
			all[i] = bootstrap.Sighting{URL: url, Presence: p, Err: err}
		})
	}
	asking.Wait()
	return all
}

func (s *Server) presence(ctx context.Context) (cluster.Presence, error) {
	p, err := s.host.Presence(ctx)
	p.Token = bootstrap.Checksum(s.cfg.InitialClusterToken)
	p.Knows = slices.Concat(s.callers.recent(), new(s.bootstrapOptions()).ListedURLs(),
		serverurl.Strings(s.cfg.Autopilot.Join))
	return p, err
}

// joinPage answers joiners. Each member has it, so that they learn why they wait.
func (s *Server) joinPage() http.Handler {
	join := func(ctx context.Context, q cluster.JoinRequest) (cluster.JoinResponse, error) {
		s.spares.note(q)
		response, err := s.host.Join(ctx, q, s.refusalOf(ctx, q))
		s.knownSpares.note(q, response.Spare)
		return response, err
	}
	page := peer.JoinHandler(s.presence, join)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.callers.note(r)
		page.ServeHTTP(w, r)
	})
}

// refusalOf returns why a request to join does not count, or "".
func (s *Server) refusalOf(ctx context.Context, q cluster.JoinRequest) string {
	switch {
	case q.Cluster != s.host.ClusterID():
		return "it has asked for another cluster"
	case !s.cfg.Autopilot.Enabled:
		return "" // the replica adds nobody, and says so
	case len(s.peerRisks()) > 0:
		return fmt.Sprintf("the peer port of %s is not protected, so nobody may join: give all "+
			"members a --cluster-secret-file", s.cfg.Name)
	}
	for _, at := range sight(ctx, s.others, q.PeerURLs) {
		if at.Err != nil {
			return fmt.Sprintf("%s cannot call it at %s (%v)", s.cfg.Name, at.URL, at.Err)
		}
		if at.ID != q.ID {
			return fmt.Sprintf("another process answers at its peer URL %s: correct "+
				"--initial-advertise-peer-urls", at.URL)
		}
	}
	return ""
}

// autopilotReport is nil without --autopilot, unless a joiner waits for it.
func (s *Server) autopilotReport() *doctor.Autopilot {
	cfg, outlook := &s.cfg.Autopilot, s.host.Outlook()
	if !cfg.Enabled && len(outlook.Waits) == 0 {
		return nil
	}
	founds := cfg.Enabled && (s.cfg.InitialCluster != "" || len(cfg.Join) == 0) &&
		!s.permissionEnded()
	r := &doctor.Autopilot{Enabled: cfg.Enabled, Zone: cfg.Zone,
		FailureTolerance: outlook.FailureTolerance, Size: s.host.View().Cluster.Charter().Size}
	if s.host.Leader() == s.host.MemberID() { // spares ask only the leader
		r.SilentSpares = s.knownSpares.silent(s.host.View().Cluster)
	}
	options := s.bootstrapOptions()
	r.OutgrownList = founds && options.Outgrown(s.host.View().Cluster.Members())
	r.MayFound = founds && cfg.FoundUntil.IsZero() && options.Founds()
	for _, w := range outlook.Waits {
		r.Waits = append(r.Waits, doctor.Wait{ID: w.ID.String(), Name: w.Name, Zone: w.Zone,
			Spare: w.Spare, Reason: w.Reason, Size: w.Size, Readiness: s.spares.of(w.ID)})
	}
	return r
}

// reportAutopilot connects the host's autopilot with metrics, audit log and log.
func (s *Server) reportAutopilot() {
	s.registry.MustRegister(s.host.AutopilotMetrics()...)
	if s.audit != nil {
		s.host.AuditSteps(s.audit.Note)
	}
	if r := s.autopilotReport(); r != nil && r.OutgrownList {
		s.log.Warn("the cluster has outgrown --initial-cluster, so a lost disk could found a " +
			"second one: list all voters, or set --initial-cluster-state=existing")
	}
}
