package cairn

import (
	"github.com/cairn-kv/cairn/internal/api/access/audit"
)

func auditConfig(c *AuditConfig) audit.Config {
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
	return s.audit.Close()
}
