package server

import (
	"context"
	"fmt"
	"sync/atomic"
)

// expectNoPromotion keeps a member closed whose cluster was replaced by its standbys while it was
// down. It sets cleared when the member may serve.
func (s *Server) expectNoPromotion(cleared *atomic.Bool) {
	next := s.readiness.Prepare
	s.readiness.Prepare = func(ctx context.Context) error {
		if !cleared.Load() {
			if err := s.checkPromotion(ctx); err != nil {
				return err
			}
			cleared.Store(true)
		}
		if next == nil {
			return nil
		}
		return next(ctx)
	}
}

func (s *Server) checkPromotion(ctx context.Context) error {
	err := s.shipper.ReadPromotionAtStart(ctx)
	if r := s.archiveReport(); r.Promotion != nil && !r.Promotion.Outlived {
		return fmt.Errorf("a standby was promoted in the place of this cluster: %s",
			r.PromotionAdvice())
	}
	if err != nil {
		s.log.Warn("cannot read the archive, and serves without knowing whether a standby has "+
			"taken over", "archive", s.shipper.Archive.URL, "error", err.Error())
	}
	return nil
}
