package grpcproxy

import (
	"context"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

const (
	healthWithin = time.Second
	watchWithin  = 3 * time.Second
	fetchWithin  = 10 * time.Second
)

// Pages adds the pages of etcd's proxy. /health and /metrics are those of the cluster and of one of
// its members. Those below /proxy/ are about the proxy; metrics serves its metrics.
func (p *Proxy) Pages(mux *access.ProxyMux, metrics http.Handler) {
	mux.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) {
		writeHealth(w, r, p.unhealthyReason(r.Context()))
	})
	mux.HandleFunc("/proxy/health", func(w http.ResponseWriter, r *http.Request) {
		reason := p.unhealthyReason(r.Context())
		if reason == "" && !p.canWatch(r.Context()) {
			reason = "WATCH TIMEOUT"
		}
		writeHealth(w, r, reason)
	})
	mux.Handle("/proxy/metrics", metrics)
	transport := &http.Transport{TLSClientConfig: p.cfg.TLS.Clone(), DisableKeepAlives: true,
		DialContext: p.cfg.Dial}
	member := &http.Client{Transport: tlsfiles.Following(transport), Timeout: fetchWithin}
	mux.HandleFunc("/metrics", func(w http.ResponseWriter, r *http.Request) {
		p.memberMetrics(member, w, r)
	})
}

// unhealthyReason returns "" if the cluster answers a read.
func (p *Proxy) unhealthyReason(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, healthWithin)
	defer cancel()
	if err := p.isHealthy(ctx); err != nil {
		return "GET ERROR:" + err.Error()
	}
	return ""
}

func (p *Proxy) canWatch(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, watchWithin)
	defer cancel()
	_, ok := <-p.client.Load().Watch(ctx, "a", client.WithCreatedNotify())
	return ok
}

func writeHealth(w http.ResponseWriter, r *http.Request, reason string) {
	if r.Method != http.MethodGet {
		w.Header().Set("Allow", http.MethodGet)
		http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
		return
	}
	health := struct {
		Health string `json:"health"`
		Reason string `json:"reason"`
	}{"true", reason}
	if reason != "" {
		health.Health = "false"
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(health) // fails only if the client has left
}

// memberMetrics answers with the metrics of any member.
func (p *Proxy) memberMetrics(member *http.Client, w http.ResponseWriter, r *http.Request) {
	c := p.client.Load()
	if c == nil {
		http.Error(w, errNoMembers.Error(), http.StatusServiceUnavailable)
		return
	}
	all := c.Endpoints()
	url := all[rand.IntN(len(all))] + "/metrics"
	if !strings.Contains(url, "://") {
		scheme := "http://"
		if p.cfg.TLS != nil {
			scheme = "https://"
		}
		url = scheme + url
	}
	q, err := http.NewRequestWithContext(r.Context(), http.MethodGet, url, nil)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	resp, err := member.Do(q)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer resp.Body.Close()
	w.Header().Set("Content-Type", resp.Header.Get("Content-Type"))
	w.WriteHeader(resp.StatusCode)
	_, _ = io.Copy(w, resp.Body)
}
