package lifecycle

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/survey"
)

// leadEvery is how often a member without a leader compares its log with the archive.
const leadEvery = 5 * time.Second

// watchArchiveLead lets the doctor name the archive as the better source, before the operator
// begins a recovery. A report must not wait for the store.
func (m *Member) watchArchiveLead(ctx context.Context) {
	if m.Archive == nil {
		return
	}
	for clock.Sleep(ctx, clock.UntilNext(leadEvery)) == nil {
		if m.Host.Leader() == 0 {
			m.readArchiveLead(ctx)
		} else {
			m.archiveLead.Store(nil)
		}
	}
}

// readArchiveLead compares the log with the archive, and keeps the result for reports.
func (m *Member) readArchiveLead(ctx context.Context) (lead survey.ArchiveLead) {
	if m.Archive == nil {
		return lead
	}
	reading := objects.WithCallLimit(ctx, archiveEvery)
	heads, err := m.Archive.Heads(reading, m.Host.ClusterID())
	if err != nil {
		lead.Error = err.Error()
	}
	if me, err := m.Host.Presence(ctx); err != nil {
		lead.Error = err.Error()
	} else if h, beyond := archive.Beyond(heads, me.Holds, me.Last); beyond {
		lead = survey.ArchiveLead{Timeline: m.Archive.URLOf(h.Timeline), Index: h.Index,
			Revision: h.Revision, Promoted: h.Promoted, Recovered: h.Replaces(me.Holds)}
	}
	m.archiveLead.Store(new(lead))
	return lead
}
