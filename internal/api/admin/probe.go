package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/base/logging"
)

// check is a part of a probe. Its name must not change: probes exclude checks by name.
type check struct {
	name string
	run  func(context.Context) error
}

func (p *Pages) serializableRead() check {
	return check{"serializable_read", func(ctx context.Context) error {
		return p.readOne(ctx, true)
	}}
}

// livez returns the checks that decide whether the process should be restarted.
func (p *Pages) livez() []check { return []check{p.serializableRead()} }

// readyz returns the checks that decide whether the member should get traffic.
func (p *Pages) readyz() []check {
	return []check{
		{"data_corruption", p.notCorrupt},
		p.serializableRead(),
		{"linearizable_read", func(ctx context.Context) error { return p.readOne(ctx, false) }},
		{"non_learner", p.notLearner},
	}
}

func (p *Pages) notCorrupt(context.Context) error {
	v := p.View()
	for _, alarm := range v.Alarms {
		if alarm.Type == pb.AlarmType_CORRUPT && v.Concerns(alarm, p.MemberID()) {
			return errors.New("alarm activated: CORRUPT")
		}
	}
	return nil
}

func (p *Pages) notLearner(context.Context) error {
	if me, ok := p.View().Cluster.Member(p.MemberID()); ok && me.IsLearner {
		return errors.New("not supported for learner")
	}
	return nil
}

// probe adds /<kind> with all checks, and each check under its own name below it.
func (p *Pages) probe(mux *access.Mux, kind string, checks []check) {
	p.metrics.declare(kind, checks)
	mux.HandleFunc("/"+kind, p.run(kind, checks))
	for _, c := range checks {
		mux.HandleFunc("/"+kind+"/"+c.name, p.run(kind, []check{c}))
	}
}

// run runs the checks that are not excluded. If one fails, the answer lists all of them.
func (p *Pages) run(kind string, checks []check) http.HandlerFunc {
	unknown := &logging.Repeated{Log: p.cfg.Logger}
	return func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		excluded := q["exclude"]
		for _, name := range excluded {
			if !slices.ContainsFunc(checks, func(c check) bool { return c.name == name }) {
				unknown.Warn("some health checks cannot be excluded", "path", r.URL.Path,
					"missing-health-check", logging.Shown(name))
				break
			}
		}
		var lines strings.Builder
		failed := false
		for _, c := range checks {
			if slices.Contains(excluded, c.name) {
				continue
			}
			err := c.run(r.Context())
			if r.Context().Err() != nil && errors.Is(err, context.Canceled) {
				// The client has left, and that has ended the check. The member has not failed.
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			p.metrics.checked(kind, c.name, err == nil)
			if err != nil {
				failed = true
				fmt.Fprintf(&lines, "[-]%s failed: %s\n", c.name, err)
				p.cfg.Logger.Warn("health check failed", "path", r.URL.Path, "check", c.name,
					"error", err.Error())
				continue
			}
			fmt.Fprintf(&lines, "[+]%s ok\n", c.name)
		}
		h := w.Header()
		h.Set("Content-Type", "text/plain; charset=utf-8")
		h.Set("X-Content-Type-Options", "nosniff")
		if failed {
			// adds an empty line, as in etcd
			http.Error(w, lines.String(), http.StatusServiceUnavailable)
			return
		}
		if q.Has("verbose") {
			_, _ = w.Write([]byte(lines.String()))
		}
		_, _ = w.Write([]byte("ok\n"))
	}
}
