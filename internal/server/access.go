package server

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/tracing"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/state/auth"
)

// openTokens makes the provider of login tokens. The host reports each login to it.
func (s *Server) openTokens() (err error) {
	s.tokens, err = token.New(token.Config{
		Options: s.cfg.AuthToken,
		TTL:     time.Duration(s.cfg.AuthTokenTTL) * time.Second,
		Local: !slices.ContainsFunc(s.cfg.ListenClientURLs, func(u url.URL) bool {
			return !isLocal(u)
		}),
		Logger: s.log,
		Peers: func() (p token.Peers) {
			if t := s.tokenPeers.Load(); t != nil {
				p.Early, p.Exact, p.Unknown = t.Tokens()
			}
			return p
		},
	})
	return err
}

// newUsers returns the users of the v3 API, from the state of a host.
func newUsers(h *host.Host, tokens token.Provider, passwords *password.Checker) *access.Users {
	view := func() *auth.View { return h.View().Auth }
	u := access.New(view, h.Read, tokens, passwords)
	u.AwaitApplied = h.AwaitApplied
	return u
}

func auditConfig(c *config.AuditConfig) audit.Config {
	return audit.Config{Path: c.File, Level: c.Level, MaxSize: c.MaxSize, MaxBackups: c.MaxBackups,
		MaxAge: c.MaxAge, Compress: c.Compress}
}

func (s *Server) openAudit() error {
	if s.cfg.AuditLog.File == "" {
		return nil
	}
	cfg := auditConfig(&s.cfg.AuditLog)
	cfg.Logger, cfg.Registry = s.log, s.registry
	cfg.NoAuthors = !s.cfg.Inspect
	log, err := audit.Open(cfg)
	if err != nil {
		return err
	}
	s.audit = log
	s.log.Info("writing the audit log", "path", cfg.Path, "level", cfg.Level)
	return nil
}

// noteAudit writes to the audit log that this member starts or stops.
func (s *Server) noteAudit(what string) {
	if s.audit != nil {
		s.audit.Note(what, s.host.MemberID().String())
	}
}

func (s *Server) closeAudit() error {
	if s.audit == nil {
		return nil
	}
	if s.serves {
		s.noteAudit("stop")
	}
	return s.audit.Close()
}

func (s *Server) openTracing(ctx context.Context) (err error) {
	t := &s.cfg.Tracing
	if !t.Enabled {
		return nil
	}
	s.tracer, err = tracing.Open(ctx, tracing.Config{Address: t.Address, ServiceName: t.ServiceName,
		InstanceID: t.InstanceID, SamplingRate: t.SamplingRate, Logger: s.log})
	return err
}
