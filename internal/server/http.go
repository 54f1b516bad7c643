package server

import (
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/crypto/bcrypt"

	"github.com/cairn-kv/cairn/console"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/api/gateway"
	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/api/plainkv"
	v2 "github.com/cairn-kv/cairn/internal/api/v2"
	v3 "github.com/cairn-kv/cairn/internal/api/v3"
	"github.com/cairn-kv/cairn/internal/api/webprograms"
	"github.com/cairn-kv/cairn/internal/api/webundo"
	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/survey"
)

// web has the handlers of all pages.
type web struct {
	clients http.Handler
	metrics http.Handler
	keys    http.Handler     // /v2/keys; nil if the v2 API is off
	gateway *gateway.Gateway // nil if the gateway is off
}

func (s *Server) web() (*web, error) {
	debug := s.cfg.Debug()
	allow := access.NewHTTP(s.host.View, access.HTTPConfig{
		Users: s.users, V2: s.cfg.EnableV2, Certificates: s.cfg.ClientTLS.ClientCertAuth,
		Audit: s.audit, Limited: s.calls.RefusedBy,
	})
	sites := newSites(&s.cfg, s.log)
	pages := admin.New(s.host, admin.Config{
		Version:  Version,
		Cairn:    buildinfo.Version,
		Registry: s.registry,
		Pprof:    s.cfg.EnablePprof || debug,
		Traces:   debug,
		Health:   s.host,
		Obstacle: s.rpc.Obstacle,
		Logger:   s.log,
	})
	w := &web{}
	clients, metrics := allow.NewMux(), allow.NewMux()
	all := http.Handler(clients)
	pages.Routes(clients)
	pages.MetricsRoutes(metrics)
	for _, mux := range []*access.Mux{clients, metrics} {
		mux.Handle(survey.Path, s.report())
	}
	// It has the names of keys, so the port for metrics does not get it.
	clients.Handle(doctor.ClientsPath, s.inspect.ClientFindings(allow.Identity))
	var keys http.Handler // /v2/keys; nil if the v2 API is off
	if s.cfg.EnableV2 {
		all, keys = s.v2(clients, allow)
		if s.cfg.LoggerLevel != nil {
			clients.Handle(access.LogLevelPath, &admin.LogLevel{Level: s.cfg.LoggerLevel,
				Logger: s.log})
		}
	}
	if s.cfg.EnableGateway {
		var err error
		w.gateway, err = gateway.New(s.rpc.Server, gateway.Config{
			MaxMessageBytes: jsonBytes(s.cfg.MaxRequestBytes),
			MaxTxnOps:       s.cfg.MaxTxnOps,
			Memory:          &s.pools.Requests,
			Trusted:         sites.Trusted,
			CheckToken:      s.users.CheckToken,
		})
		if err != nil {
			return nil, err
		}
		clients.Handle("/v3/", w.gateway)
		clients.Handle(access.InspectPath, w.gateway)
		clients.Handle(access.LimitsPath, w.gateway)
		plain := plainkv.New(plainkv.Config{Server: s.rpc.Server, View: s.host.View,
			MaxValueBytes: int64(s.cfg.MaxRequestBytes), Memory: memory.Limit(s.cfg.Memory()),
			Watchers: &s.pools.Watchers})
		all = withPlainKeys(allow.Page(access.PlainPath, plain), all)
	}
	if s.cfg.ServesConsole() {
		ui, err := console.New(s.cfg.ConsoleConfig())
		if err != nil {
			return nil, err
		}
		clients.Handle(console.Path, ui)
		clients.Handle(access.UndoPath,
			webundo.New(s.rpc.Server, s.cfg.Console == console.ReadOnly))
		repairs := webprograms.New(s.rpc.Server, s.cfg.Console == console.ReadOnly)
		clients.Handle(access.QueuePath, repairs)
		clients.Handle(access.RolloutRetryPath, repairs)
		clients.Handle(access.CertificatePath, allow.SignIn(s.rpc.Login))
		clients.Handle(access.SignOutPath, allow.SignOut(s.host.ProposeMessage))
		all = console.Root(all)
	}
	gates := s.life.Gates
	w.clients = sites.Guard(admin.Guard(gates, listener.Bodies(s.pools, all, gateway.Streams)))
	w.metrics = sitesBesideClients(&s.cfg, s.log, s.cfg.ListenMetricsURLs).
		Guard(admin.Guard(gates, metrics))
	if keys != nil {
		w.keys = sites.Guard(admin.Guard(gates, keys))
	}
	return w, nil
}

// withPlainKeys comes before all routers, which would clean the path, and so change the key.
func withPlainKeys(plain, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, access.PlainPath) {
			plain.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// jsonBytes returns the largest size of a request as JSON. Base64 makes its bytes a third longer,
// and JSON adds names and spaces.
func jsonBytes(maxRequest int) int { return 2 * (maxRequest + v3.OverheadBytes) }

// v2 returns a handler for the v2 API, which passes all other paths to next, and the handler of
// /v2/keys alone.
func (s *Server) v2(next http.Handler, allow *access.HTTP) (all, ofKeys http.Handler) {
	id := s.host.ClusterID().String()
	router := v2.NewRouter(allow, next)
	keys := v2.NewKeys(s.host, s.host, allow, id)
	keys.Health, keys.Processors = s.host.Health, s.rpc.Processors()
	keys.Overloads = s.calls.Overloads
	keys.Register(s.registry)
	keys.Chart(s.latencies)
	// an escaped byte of a form takes three bytes
	keys.MaxForm = 3 * int64(s.cfg.MaxRequestBytes+v3.OverheadBytes)
	v2.NewAuth(s.host, s.host, allow, id).Routes(router)
	ofKeys = router.Handle(access.KeysPath, keys)
	router.Handle(access.KeysPath+"/", keys)
	members := v2.NewMembers(s.host, s.host, id)
	members.Advertised = s.advertised
	router.Handle(access.MembersPath, members)
	router.Handle(access.MembersPath+"/", members)
	router.Handle("/v2/machines", v2.Machines{Backend: s.host, Advertised: s.advertised})
	stats := v2.NewStats(s.host, s.host, s.appends, keys, s.cfg.Name, s.started)
	for _, name := range []string{"self", "leader", "store"} {
		router.Handle("/v2/stats/"+name, stats)
	}
	return router, ofKeys
}

// newSites returns the web pages that may call the server, and the host names that it answers
// under.
func newSites(c *config.Config, log *slog.Logger) *access.Sites {
	var own []string
	for _, u := range slices.Concat(c.AdvertiseClientURLs, c.ListenClientURLs,
		c.ListenClientHTTPURLs) {
		own = append(own, u.Hostname())
	}
	return &access.Sites{CORS: c.CORS, HostWhitelist: c.HostWhitelist, Own: own, Logger: log}
}

// sitesBesideClients is newSites for the peer port and the metrics port. They refuse only browsers,
// because members and monitoring may use names that --host-whitelist lacks. --cors is for the API.
func sitesBesideClients(c *config.Config, log *slog.Logger, urls ...[]url.URL) *access.Sites {
	own := slices.Concat(newSites(c, log).Own, c.HostWhitelist)
	for _, u := range slices.Concat(urls...) {
		own = append(own, u.Hostname())
	}
	return &access.Sites{Own: own, Logger: log}
}

// bcryptCost returns the configured cost, or the default if the configured cost is not valid for
// bcrypt.
func (s *Server) bcryptCost() int {
	c := s.cfg.BcryptCost
	if c < bcrypt.MinCost || c > bcrypt.MaxCost {
		s.log.Warn("use default bcrypt cost instead of the invalid given cost", "min-cost", bcrypt.MinCost, "max-cost", bcrypt.MaxCost,
			"default-cost", bcrypt.DefaultCost, "given-cost", c)
		return bcrypt.DefaultCost
	}
	return c
}

// ConsoleURL is the address of the web console, "" if there is none.
func (s *Server) ConsoleURL() string {
	if !s.cfg.ServesConsole() {
		return ""
	}
	if pages := s.serving.listeners.http; len(pages) > 0 {
		return pages[0].URL() + console.Path
	}
	return s.URL() + console.Path
}
