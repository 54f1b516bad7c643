package server

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// Heal replaces this member's data by that of another member.
func (s *Server) Heal(ctx context.Context) error {
	if err := s.saveBeforeHeal(ctx); err != nil {
		return err
	}
	fetch := func(ctx context.Context, url string) (uint64, io.ReadCloser, error) {
		return admin.FetchImage(ctx, s.others.Open, s.host.ClusterID(), url)
	}
	return s.host.Heal(ctx, fetch)
}

// saveBeforeHeal keeps the data if nobody can know whether those of the others continue them.
func (s *Server) saveBeforeHeal(ctx context.Context) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	records, v, err := s.host.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer records.Release()
	if v.History != nil && !v.History.Log.Etcd || len(v.Cluster.Members()) < 2 {
		return nil
	}
	path, err := s.dir.SaveBeforeHeal(ctx, records, v, s.host.Size().InUse)
	if _, damaged := errors.AsType[*engine.Damage](err); damaged {
		s.log.Warn("the data cannot be saved before the heal", "error", err.Error())
		return nil
	}
	if err != nil {
		return fmt.Errorf("the data may be the only copy, and cannot be saved before the heal: %w. "+
			"Free some space, or replace the member", err)
	}
	s.log.Warn("saved the data before the heal: delete the file when you do not need it",
		"path", path)
	return nil
}
