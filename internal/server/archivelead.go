package server

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// leadEvery is how often a member without a leader compares its log with the archive.
const leadEvery = 5 * time.Second

// watchArchiveLead lets the doctor name the archive as the better source, before the operator
// begins a recovery. A report must not wait for the store.
func (s *Server) watchArchiveLead(ctx context.Context) {
	if s.shipper == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.closers.push(cancel)
	s.background.Go(func() {
		for clock.Sleep(ctx, clock.UntilNext(leadEvery)) == nil {
			if s.host.Leader() == 0 {
				s.readArchiveLead(ctx)
			} else {
				s.archiveLead.Store(nil)
			}
		}
	})
}

// readArchiveLead compares the log with the archive, and keeps the result for reports.
func (s *Server) readArchiveLead(ctx context.Context) (lead doctor.ArchiveLead) {
	if s.shipper == nil {
		return lead
	}
	reading := objects.WithCallLimit(ctx, archiveEvery)
	heads, err := s.shipper.Archive.Heads(reading, s.host.ClusterID())
	if err != nil {
		lead.Error = err.Error()
	}
	if me, err := s.host.Presence(ctx); err != nil {
		lead.Error = err.Error()
	} else if h, beyond := archive.Beyond(heads, me.Holds, me.Last); beyond {
		lead = doctor.ArchiveLead{Timeline: s.shipper.Archive.URLOf(h.Timeline), Index: h.Index,
			Revision: h.Revision, Promoted: h.Promoted, Recovered: h.Replaces(me.Holds)}
	}
	s.archiveLead.Store(new(lead))
	return lead
}
