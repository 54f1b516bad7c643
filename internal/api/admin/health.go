package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// condition is the body of /health. Health is a string because monitoring compares it with one.
type condition struct {
	Health string `json:"health"`
	Reason string `json:"reason"`
}

// health answers GET /health: alarms, then the leader, then a read.
func (p *Pages) health(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	reason := p.unhealthyReason(r.Context(), q["exclude"], q.Get("serializable") == "true")
	if r.Context().Err() != nil && strings.HasSuffix(reason, context.Canceled.Error()) {
		// The client has left, and that has ended the check. It says nothing about the member.
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	body := condition{Health: "true"}
	if reason != "" {
		body = condition{Health: "false", Reason: reason}
	}
	b, err := json.Marshal(body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if reason != "" {
		p.metrics.unhealthy.Inc()
		p.cfg.Logger.Warn("serving /health false", "reason", reason)
		http.Error(w, string(b), http.StatusServiceUnavailable)
		return
	}
	p.metrics.healthy.Inc()
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write(b)
}

// unhealthyReason returns why the member is not healthy, "" if it is.
func (p *Pages) unhealthyReason(ctx context.Context, excluded []string, serializable bool) string {
	v := p.View()
	for _, alarm := range v.Alarms {
		if slices.Contains(excluded, alarm.Type.String()) || !v.Concerns(alarm, p.MemberID()) {
			continue
		}
		switch alarm.Type {
		case pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT:
			return "ALARM " + alarm.Type.String()
		}
		return "ALARM UNKNOWN"
	}
	switch {
	case serializable || slices.Contains(excluded, pb.AlarmType_NOSPACE.String()):
	case p.DiskFull():
		return "DISK FULL"
	case p.DatabaseFull():
		return "DATABASE FULL"
	}
	if !serializable && p.Failed() == nil && p.Leader() == 0 {
		return "RAFT NO LEADER"
	}
	if !serializable && p.cfg.Obstacle != nil {
		if obstacle := p.cfg.Obstacle(); obstacle != "" {
			return obstacle // a load balancer must not send calls yet
		}
	}
	if err := p.readOne(ctx, serializable); err != nil {
		return "RANGE ERROR:" + err.Error()
	}
	return ""
}

// readOne reads one key, as a client would.
func (p *Pages) readOne(ctx context.Context, serializable bool) error {
	if p.cfg.Health != nil && p.cfg.Health.Broken() != nil {
		return p.cfg.Health.Broken()
	}
	if !serializable {
		// A member that cannot write its log still answers reads, but it is not healthy.
		if err := p.Failed(); err != nil {
			return err
		}
		if p.cfg.Health != nil {
			switch h := p.cfg.Health.Verdict(); {
			case h.Cause == 0: // the read ends as soon as the member falls sick
				ctx = wire.WithCaller(ctx, wire.CallerRetries)
			case h.Cause == wire.CauseCorrupt && !h.Quarantined:
				// the alarm has a check of its own, which a probe may exclude
			default:
				return wire.Unavailable(h.Cause.Text())
			}
		}
		ctx, cancel := context.WithTimeout(ctx, p.RequestTimeout())
		defer cancel()
		if err := p.Read(ctx); err != nil {
			return err
		}
	}
	_, err := p.View().KV.Range(&wire.RangeRequest{Key: []byte{0}, KeysOnly: true, Limit: 1})
	return err
}
