// Package admin serves the pages for operators and monitoring: health, metrics, version, profiles,
// the level of the log, and the report for "cairn doctor".
//
// It must never know how a command is replicated. It sees the member through Backend.
package admin

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Backend is the member behind the pages.
type Backend interface {
	// View returns the state after the last applied batch.
	View() *machine.View
	// Read waits until the view holds everything acknowledged before the call.
	Read(ctx context.Context) error
	// Failed returns the reason why the member cannot write any more, nil if it can.
	Failed() error
	// DiskFull reports whether the member refuses writes until a disk has space again.
	DiskFull() bool
	// DatabaseFull reports whether it refuses writes in the place of the alarm NOSPACE.
	DatabaseFull() bool

	MemberID() cluster.ID
	Leader() cluster.ID // 0 if there is none
	IsLeader() bool
	Committed() uint64
	RequestTimeout() time.Duration
}

// Config describes the pages.
type Config struct {
	Version  string // of etcd whose API the member has, x.y.z
	Cairn    string // cairn's own version, such as v0.1.0
	Registry *prometheus.Registry
	Pprof    bool // serve profiles
	Traces   bool // serve /debug/requests and /debug/events
	Logger   *slog.Logger
	Health   Health // may be nil
	// Obstacle returns why the member draws no calls yet, or "". It may be nil.
	Obstacle func() string
}

// Health tells what the member knows of itself without a read.
type Health interface {
	Verdict() wire.Verdict
	// Broken returns an error that only a restart ends, or nil.
	Broken() error
}

// Pages are the pages of one member.
type Pages struct {
	Backend
	cfg     Config
	metrics *metrics
	scrape  http.Handler
}

// New makes the pages and registers their metrics. It is called once for a registry.
func New(b Backend, cfg Config) *Pages {
	return &Pages{
		Backend: b,
		cfg:     cfg,
		metrics: newMetrics(cfg.Registry),
		scrape:  scrape(cfg.Registry),
	}
}

// Routes adds the pages for the client listeners.
func (p *Pages) Routes(mux *access.Mux) {
	p.MetricsRoutes(mux)
	mux.HandleFunc("/version", p.version)
	p.debugRoutes(mux)
}

// MetricsRoutes adds the pages for the metrics listeners: metrics and health.
func (p *Pages) MetricsRoutes(mux *access.Mux) {
	mux.Handle("/metrics", p.scrape)
	mux.HandleFunc("/health", p.health)
	p.probe(mux, "livez", p.livez())
	p.probe(mux, "readyz", p.readyz())
}
