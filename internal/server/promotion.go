package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// archivePollEvery is the time between two requests to a member that still reads the archive.
const archivePollEvery = 100 * time.Millisecond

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
	if err := doctor.JudgeStartWithoutArchive(s.askAboutArchive(ctx)); err != nil {
		return fmt.Errorf("this member cannot read the archive (%w), and %w", readErr, err)
	}
	if !errors.Is(readErr, archive.ErrNoOwnTimeline) { // each new archive begins like that
		s.log.Warn("cannot read the archive, and serves without knowing whether a standby has "+
			"taken over", "archive", s.shipper.Archive.URL, "error", readErr.Error())
	}
	return nil
}

// askAboutArchive returns what each member knows, also this one. Members often start together, so
// one that still reads the archive gets as much time as one that is silent.
func (s *Server) askAboutArchive(ctx context.Context) []doctor.ArchiveWitness {
	ctx, cancel := context.WithTimeout(ctx, sightWithin)
	defer cancel()
	members := s.host.View().Cluster.Members()
	witnesses := make([]doctor.ArchiveWitness, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		w := &witnesses[i]
		w.Name, w.Voter = m.Name, !m.IsLearner
		asking.Go(func() {
			w.Archive = s.archiveReportOf(ctx, m)
			for w.StillReads() && clock.Sleep(ctx, archivePollEvery) == nil {
				w.Archive = s.archiveReportOf(ctx, m)
			}
		})
	}
	asking.Wait()
	return witnesses
}

// archiveReportOf returns nil if a member does not respond. The report is empty if the member has
// no archive, or rejects the request as an etcd does: a retry would tell no more.
func (s *Server) archiveReportOf(ctx context.Context, m cluster.Member) *doctor.Archive {
	if m.ID == s.host.MemberID() {
		return s.archiveReport()
	}
	rejected := false
	send := func(q *http.Request) (*http.Response, error) {
		response, err := s.others.Open(q)
		rejected = err == nil && response.StatusCode/100 == 4
		return response, err
	}
	for _, url := range m.PeerURLs {
		r, err := inspect.ReportAt(ctx, send, url)
		switch {
		case rejected || err == nil && r.Archive == nil:
			return &doctor.Archive{}
		case err == nil && r.Member == m.ID.String():
			return r.Archive
		}
	}
	return nil
}
