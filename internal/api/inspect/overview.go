package inspect

import (
	"context"
	"encoding/json"
	"strings"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// overviewBytes bounds the report of a response. A client of gRPC takes 4 MiB by default.
	overviewBytes = 3 << 20
	// The view of the programs gets one part in programShare of the member's memory, up to
	// maxProgramBytes. That is enough for about 300,000 tasks.
	programShare    = 16
	maxProgramBytes = 128 << 20
)

func newTracker(cfg *Config) *programs.Tracker {
	return programs.NewTracker(programs.Config{
		KV: func() mvcc.View { return cfg.Member.View().KV },
		Current: func() bool {
			return cfg.Member.Leader() != 0 && (cfg.Verdict == nil || !cfg.Verdict().Sick())
		},
		MaxBytes: cfg.Memory.Count(programShare, maxProgramBytes),
	})
}

// Overview implements inspectpb.CoordinationServer.
func (s *Server) Overview(
	ctx context.Context, q *inspectpb.OverviewRequest,
) (*inspectpb.OverviewPage, error) {
	prefix := string(q.Prefix)
	if _, err := s.readable(ctx, wire.Prefix(prefix)); err != nil {
		return nil, err
	}
	snapshot := s.programs.Snapshot(ctx)
	if snapshot.Unknown != "" {
		return &inspectpb.OverviewPage{Unknown: string(snapshot.Unknown)}, nil
	}
	all, err := s.permitted(ctx, wire.Range{}) // the records of instances are outside of the prefix
	if err != nil {
		return nil, err
	}

	page := &inspectpb.OverviewPage{Revision: snapshot.Revision, Now: snapshot.Time.UnixMilli()}
	report := programs.Visible(snapshot.Report, prefix, all.covers)
	text, err := json.Marshal(report)
	if err != nil || len(text) > overviewBytes { // one time beyond the year 9999 must not hide all
		report, page.More = programs.Cut(report, overviewBytes), true
		if text, err = json.Marshal(report); err != nil {
			return nil, err
		}
	}
	page.Report = string(text)
	for _, queue := range report.Queues {
		if snapshot.Partial[queue.Name] {
			page.PartialQueues = append(page.PartialQueues,
				strings.ToValidUTF8(queue.Name, "\ufffd"))
		}
	}
	return page, nil
}
