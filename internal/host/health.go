package host

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Verdict returns whether this member can serve its clients, whatever --redirect-clients says.
func (h *Host) Verdict() wire.Verdict { return h.shared.Status().Verdict }

// Health returns which clients this member sends away, and a channel that is closed when that or
// the Verdict changes.
func (h *Host) Health() (_ wire.Health, changed <-chan struct{}) {
	changed = *h.healthChange.Load() // first, so that no change is missed
	return h.shared.Status().Health, changed
}

// Broken returns an error that only a restart ends, or nil.
func (h *Host) Broken() error { return h.life.failed() }

// LogFailed gets an error when the log cannot be written until a restart.
func (h *Host) LogFailed() <-chan error { return h.life.logFailed }

func (h *Host) healthChanged(e *replica.HealthChanged) {
	close(*h.healthChange.Swap(new(make(chan struct{}))))
	if e.To.Cause == wire.CauseCorrupt || e.From.Cause == wire.CauseCorrupt {
		h.flushes.measure.raise() // it saves the quarantine
	}
	switch from, to := e.From.Cause, e.To.Cause; {
	case from == to || to == wire.CauseStarting:
	case e.To.Quarantined:
		h.cfg.Logger.Error("this member serves no clients, and the others go on: do not move "+
			"another member from etcd, and run `cairn doctor`", "cause", to.String(),
			"reason", to.Text())
	case to != 0 && !e.Refuses:
		h.cfg.Logger.Warn("this member cannot serve its clients", "cause", to.String(),
			"reason", to.Text())
	case to != 0:
		h.cfg.Logger.Warn("this member sends its clients to other members", "cause", to.String(),
			"reason", to.Text())
	case from != wire.CauseStarting:
		h.cfg.Logger.Info("this member serves its clients again")
	}
	if e.To.Slow && !e.From.Slow {
		h.cfg.Logger.Warn("the disk of this member is steadily slower than those of a quorum")
	}
	if e.To.MustNotLead && !e.From.MustNotLead && e.To.Cause.Measured() {
		h.cfg.Logger.Error("the log cannot be written: this member does not lead until it can")
	}
	if e.To.Sick() && !e.From.Sick() { // its clients need to know whether others serve
		h.hearings.Range(func(_, g any) bool {
			g.(*hearing).wake.raise()
			return true
		})
	}
}

// ticketFor returns a ticket for a read or a write that a sick member may refuse.
func (h *Host) ticketFor(ctx context.Context) *ticket {
	t := h.ticket()
	if h.cfg.Caller != nil {
		t.ctx, t.Caller = ctx, t.askCaller
	}
	return t
}

func (h *Host) registerHealth(reg prometheus.Registerer) {
	for c := wire.CauseCorrupt; c <= wire.LastCause; c++ {
		cause := prometheus.Labels{"cause": c.String()}
		flag(reg, "cairn_member_sick", "1 while this member cannot serve for this cause.", cause,
			func() bool { return h.Verdict().Sick() && h.Verdict().Cause == c })
		flag(reg, "cairn_redirecting_clients",
			"1 while this member sends its clients to other members for this cause.", cause,
			func() bool {
				now, _ := h.Health()
				return now.Redirects() && now.Cause == c
			})
	}
	flag(reg, "cairn_member_slow", "1 while this member's disk is steadily slower than those of a quorum.",
		nil, func() bool { return h.Verdict().Slow })
}
