package lifecycle

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
)

func (m *Member) presence(ctx context.Context) (cluster.Presence, error) {
	p, err := m.Host.Presence(ctx)
	p.Token = bootstrap.Checksum(m.Config.InitialClusterToken)
	p.Knows = slices.Concat(m.callers.recent(), m.Bootstrap.ListedURLs(),
		serverurl.Strings(m.Config.Autopilot.Join))
	if dropped := m.dropped.Load(); dropped != nil {
		p.Dropped = *dropped
	}
	return p, err
}

// refuseStranger is the response to a joiner that has no proof. The member keeps nothing of it.
func refuseStranger(context.Context, cluster.JoinRequest) (cluster.JoinResponse, error) {
	return cluster.JoinResponse{Reason: "the cluster checks its clients, so a joiner needs a " +
		"proof, too: give all members a --cluster-secret-file"}, nil
}

// JoinPage answers joiners. Each member has it, so that they learn why they wait.
func (m *Member) JoinPage(mayJoin func(*http.Request) bool) http.Handler {
	join := func(ctx context.Context, q cluster.JoinRequest) (cluster.JoinResponse, error) {
		m.spares.note(q)
		response, err := m.Host.Join(ctx, q, m.refusalOf(ctx, q))
		m.knownSpares.note(q, response.Spare)
		return response, err
	}
	page := peer.JoinHandler(m.presence, join)
	forStrangers := peer.JoinHandler(m.presence, refuseStranger)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !mayJoin(r) {
			forStrangers.ServeHTTP(w, r)
			return
		}
		m.callers.note(r)
		page.ServeHTTP(w, r)
	})
}

// refusalOf returns why a request to join does not count, or "".
func (m *Member) refusalOf(ctx context.Context, q cluster.JoinRequest) string {
	switch {
	case q.Cluster != m.Host.ClusterID():
		return "it has asked for another cluster"
	case !m.Config.Autopilot.Enabled:
		return "" // the replica adds nobody, and says so
	case len(m.PeerRisks()) > 0:
		return fmt.Sprintf("the peer port of %s is not protected, so nobody may join: give all "+
			"members a --cluster-secret-file", m.Config.Name)
	case m.Gates.Ahead(survey.GateArchive) || m.Gates.Ahead(survey.GateUsers):
		// Without a leader, too: the replica keeps a request, and could act on it a moment later.
		if m.Host.Leader() == 0 {
			return "the cluster has no leader, and autopilot does nothing without a majority"
		}
		return fmt.Sprintf("%s serves no clients, so nobody may join: %s", m.Config.Name,
			m.Gates.Reason())
	}
	for _, at := range sight(ctx, m.Others, q.PeerURLs) {
		if at.Err != nil {
			return fmt.Sprintf("%s cannot call it at %s (%v)", m.Config.Name, at.URL, at.Err)
		}
		if at.ID != q.ID {
			return fmt.Sprintf("another process answers at its peer URL %s: correct "+
				"--initial-advertise-peer-urls", at.URL)
		}
	}
	return ""
}

// autopilotReport is nil without --autopilot, unless a joiner waits for it.
func (m *Member) autopilotReport() *survey.Autopilot {
	cfg, outlook := &m.Config.Autopilot, m.Host.Outlook()
	if !cfg.Enabled && len(outlook.Waits) == 0 {
		return nil
	}
	founds := cfg.Enabled && (m.Config.InitialCluster != "" || len(cfg.Join) == 0) &&
		!m.permissionEnded()
	r := &survey.Autopilot{Enabled: cfg.Enabled, Zone: cfg.Zone,
		FailureTolerance: outlook.FailureTolerance, Size: m.Host.View().Cluster.Charter().Size}
	if m.Host.Leader() == m.Host.MemberID() { // spares ask only the leader
		r.SilentSpares = m.knownSpares.silent(m.Host.View().Cluster)
	}
	r.OutgrownList = founds && m.Bootstrap.Outgrown(m.Host.View().Cluster.Members())
	r.MayFound = founds && cfg.FoundUntil.IsZero() && m.Bootstrap.Founds()
	for _, w := range outlook.Waits {
		r.Waits = append(r.Waits, survey.Wait{ID: w.ID.String(), Name: w.Name, Zone: w.Zone,
			Spare: w.Spare, Reason: w.Reason, Size: w.Size, Readiness: m.spares.of(w.ID)})
	}
	return r
}
