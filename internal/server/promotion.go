package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/archive"
)

// expectNoPromotion keeps a member closed whose cluster was replaced by its standbys while it was
// down. It sets cleared when the member may serve.
func (s *Server) expectNoPromotion(cleared *atomic.Bool) {
	s.archiveWait.Store(true)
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
	readErr := s.shipper.ReadPromotionAtStart(ctx)
	own := s.archiveReport()
	promoted := own.Promotion != nil && !own.Promotion.Outlived
	s.archiveWait.Store(promoted)
	if promoted {
		return fmt.Errorf("a standby was promoted in the place of this cluster: %s",
			own.PromotionAdvice())
	}
	if readErr == nil {
		return nil
	}
	witnesses := s.askAboutArchive(ctx)
	if err := doctor.JudgeStartWithoutArchive(witnesses); err != nil {
		return fmt.Errorf("this member cannot read the archive (%w), and %w", readErr, err)
	}
	if !errors.Is(readErr, archive.ErrNoOwnTimeline) { // each new archive begins like that
		s.log.Warn("cannot read the archive, and serves without knowing whether a standby has "+
			"taken over", "archive", s.shipper.Archive.URL, "error", readErr.Error())
	}
	return nil
}
