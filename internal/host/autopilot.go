package host

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/autopilot"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Presence returns what this member tells a joiner, without the token.
func (h *Host) Presence(ctx context.Context) (p cluster.Presence, err error) {
	err = h.inRound(ctx, func(r *replica.Replica) { p = r.Presence() })
	p.Cluster = h.cfg.ClusterID
	return p, err
}

// Join is replica.Replica.Join.
func (h *Host) Join(
	ctx context.Context, q cluster.JoinRequest, refusal string,
) (a cluster.JoinResponse, err error) {
	err = h.inRound(ctx, func(r *replica.Replica) { a = r.Join(q, refusal) })
	return a, err
}

// Outlook returns the failure tolerance, and who waits to join. It does not wait.
func (h *Host) Outlook() *replica.Outlook { return h.shared.Outlook() }

func (h *Host) stepEnded(e *replica.StepEnded) {
	log := h.cfg.Logger.With("member-id", e.Member.ID.String(), "name", e.Member.Name)
	switch {
	case e.Err != nil && e.Action == autopilot.Promote:
		log.Warn("failed to promote a learner", "error", e.Err.Error())
		return
	case e.Err != nil:
		log.Warn("a change of autopilot is not confirmed", "action", string(e.Action),
			"error", e.Err.Error())
		return
	case e.Action == autopilot.Promote:
		h.cfg.Metrics.Promoted.Inc()
		log.Info("promoted a learner that has caught up")
	default:
		log.Info("autopilot has changed the members", "action", string(e.Action), "why", e.Why)
	}
	h.steps.WithLabelValues(string(e.Action)).Inc()
}

// AuditSteps has note called for each membership change that this member makes by itself.
func (h *Host) AuditSteps(note func(what, member string)) {
	h.loopBox.put(onLoop{func(*replica.Replica) { h.auditSteps = note }})
}

// auditStep records a change when it is proposed: this member may never learn its result.
func (h *Host) auditStep(e *replica.StepProposed) {
	if note := h.auditSteps; note != nil { // it may wait for a disk
		h.life.spawn(func() { note("autopilot-"+string(e.Action), e.Member.ID.String()) })
	}
}

func newStepCounter() *prometheus.CounterVec {
	steps := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "cairn_autopilot_changes_total",
		Help: "Membership changes that this member has made by itself."}, []string{"action"})
	for _, a := range []autopilot.Action{autopilot.Add, autopilot.Promote, autopilot.Remove} {
		steps.WithLabelValues(string(a))
	}
	return steps
}

// AutopilotMetrics returns the metrics of the Outlook and of the changes.
func (h *Host) AutopilotMetrics() []prometheus.Collector {
	tolerance := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cairn_cluster_failure_tolerance",
		Help: "Voters that may still fail, as this member sees it. Below 0 without a quorum.",
	}, func() float64 { return float64(h.Outlook().FailureTolerance) })
	spares := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "cairn_autopilot_spares", Help: "Spares that wait. Only the leader knows them.",
	}, func() (n float64) {
		for _, w := range h.Outlook().Waits {
			if w.Spare {
				n++
			}
		}
		return n
	})
	return []prometheus.Collector{tolerance, spares, h.steps}
}
