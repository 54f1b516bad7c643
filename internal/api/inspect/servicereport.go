package inspect

import (
	"context"
	"encoding/json"
	"errors"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// reportReadBytes bounds the keys that one report reads beside its page.
const reportReadBytes = 16 << 20

var errTooManyRecords = errors.New("too many records")

// addReport gives a page of services the states of their instances, as far as the caller may read
// their records.
func (s *Server) addReport(x *groupSearch, page *inspectpb.GroupsPage) error {
	all, err := s.permitted(x.ctx, wire.Range{}) // the records are outside of the range
	if err != nil {
		return err
	}
	var readable []wire.Range
	for _, p := range all.parts {
		readable = append(readable, p.Range)
	}
	room := int64(reportReadBytes)
	report, err := overview.OfPage(page, x.r, func(r wire.Range, each func(overview.Key)) error {
		k := newKeyspace(x.view, readable, r)
		room -= k.bytes
		if room < 0 {
			return errTooManyRecords
		}
		k.each("", func(e mvcc.Entry) bool {
			m := e.Meta()
			key := overview.Key{Name: e.Key(), Lease: m.LeaseID, Created: m.CreateRevision,
				Modified: m.ModRevision}
			if overview.NeedsValue(key.Name, key.Lease) {
				key.Value = x.valueOf(e)
			}
			each(key)
			return x.goesOn()
		})
		return x.err
	})
	switch {
	case errors.Is(err, errTooManyRecords):
		page.Doubt = string(programs.TooMany)
	case err != nil:
		return err
	}

	s.findDrainable(x.ctx, report, all.parts)

	text, err := json.Marshal(report)
	if err != nil || len(text) > overviewBytes {
		page.Doubt = string(programs.TooMany)
		if text, err = json.Marshal(programs.Cut(report, overviewBytes)); err != nil {
			return err
		}
	}
	if page.Doubt == "" && !s.cfg.isCurrent() {
		page.Doubt = string(programs.Unhealthy)
	}
	page.Report = string(text)
	return nil
}

// findDrainable is for the instances that run and are not listed. No key tells their layout, and
// the callers of most layouts would take a mark for an instance.
func (s *Server) findDrainable(ctx context.Context, report *overview.Report, readable parts) {
	var unlisted []*overview.Instance
	var marks [][]byte
	for _, service := range report.Services {
		for i, in := range service.Instances {
			mark := service.Name + "/" + in.Address + keylayout.DrainSuffix
			runs := in.State != overview.Ended && in.State != overview.Vanished
			if runs && !in.Listed && readable.has(mark) && len(marks) < mostParticipants {
				unlisted, marks = append(unlisted, &service.Instances[i]),
					append(marks, []byte(mark))
			}
		}
	}
	watches := s.keyWatches(ctx, marks)
	for i, in := range unlisted {
		in.Drainable = watches[string(marks[i])] != 0
	}
}
