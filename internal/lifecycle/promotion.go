package lifecycle

import (
	"context"
	"errors"
	"fmt"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/survey"
)

// checkPromotion is the gate for a member whose cluster may have been replaced by its standbys
// while it was down.
func (m *Member) checkPromotion(ctx context.Context) error {
	readErr := m.ReadPromotion(ctx)
	own := m.archiveReport()
	promoted := own.Replaced()
	m.archiveAllows.Store(!promoted)
	if promoted {
		return fmt.Errorf("a standby was promoted in the place of this cluster: %s",
			own.PromotionAdvice())
	}
	if readErr == nil {
		return nil
	}
	witnesses := m.askAboutArchive(ctx)
	if err := survey.JudgeStartWithoutArchive(witnesses); err != nil {
		return fmt.Errorf("this member cannot read the archive (%w), and %w", readErr, err)
	}
	if !errors.Is(readErr, archive.ErrNoOwnTimeline) { // each new archive begins like that
		m.Log.Warn("cannot read the archive, and serves without knowing whether a standby has "+
			"taken over", "archive", m.Archive.URL, "error", readErr.Error())
	}
	return nil
}

// archiveReport is nil without an archive.
func (m *Member) archiveReport() *survey.Archive {
	r := m.ArchiveReport()
	if r != nil {
		r.Waits = !m.archiveAllows.Load()
	}
	return r
}
