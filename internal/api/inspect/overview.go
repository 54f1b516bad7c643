package inspect

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// overviewBytes bounds the report of a response. A client of gRPC takes 4 MiB by default.
	overviewBytes = 3 << 20
	// tasksPerState bounds the tasks of a response.
	tasksPerState = 50
	// The view of the programs gets one part in programShare of the member's memory, up to
	// maxProgramBytes. That is enough for about 300,000 tasks.
	programShare    = 16
	maxProgramBytes = 128 << 20
)

// isCurrent reports whether the keys of the member are those of the cluster.
func (cfg *Config) isCurrent() bool {
	return cfg.Member.Leader() != 0 && (cfg.Verdict == nil || !cfg.Verdict().Sick())
}

func newTracker(cfg *Config) *programs.Tracker {
	return programs.NewTracker(programs.Config{
		KV:       func() mvcc.View { return cfg.Member.View().KV },
		Current:  cfg.isCurrent,
		MaxBytes: cfg.Memory.Count(programShare, maxProgramBytes),
	})
}

// Overview implements inspectpb.CoordinationServer.
func (s *Server) Overview(
	ctx context.Context, q *inspectpb.OverviewRequest,
) (*inspectpb.OverviewPage, error) {
	part, err := partOf(q)
	if err != nil {
		return nil, err
	}
	if _, err := s.readable(ctx, wire.Prefix(part.prefix)); err != nil {
		return nil, err
	}
	snapshot := s.programs.WithTasks(ctx, part.queue, tasksPerState)
	if unknown := snapshot.UnknownOf(overview.Subject(part.only)); unknown != "" {
		return &inspectpb.OverviewPage{Unknown: string(unknown)}, nil
	}
	all, err := s.permitted(ctx, wire.Range{}) // the records of instances are outside of the prefix
	if err != nil {
		return nil, err
	}

	page := &inspectpb.OverviewPage{Revision: snapshot.Revision, Now: snapshot.Time.UnixMilli()}
	switch {
	case part.queue == "":
		page.Restricted = slices.ContainsFunc(overview.Ranges(part.prefix),
			func(r wire.Range) bool { return !all.covers(r) })
	case !programs.MayReadQueue(part.queue, all.covers):
		return nil, wire.ErrPermissionDenied
	default:
		shown, err := tasksOf(all.kv, part.queue, snapshot.Tasks, q.Texts)
		if err != nil {
			return nil, err
		}
		tasks, err := json.Marshal(shown)
		if err != nil {
			return nil, err
		}
		page.Tasks = string(tasks)
	}
	report := programs.Visible(part.of(snapshot.Report), part.prefix, all.covers)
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

// shownTask has no text if its value is too large to read for a list.
type shownTask struct {
	overview.Task
	Text *string `json:"text,omitempty"`
}

func tasksOf(kv mvcc.View, queue string, tasks []overview.Task, texts bool) ([]shownTask, error) {
	shown := make([]shownTask, len(tasks))
	for i, task := range tasks {
		shown[i].Task = task
		folder := "/"
		if task.State == taskstate.Aside {
			folder = keylayout.AsideInfix
		}
		e := kv.Get(queue + folder + task.ID)
		if !texts || e == "" || e.Meta().ValueSize > largestValue {
			continue
		}
		record, err := kv.Load(e)
		if err != nil {
			return nil, err
		}
		shown[i].Text = new(excerpt(record.Fields().Value, 0))
	}
	return shown, nil
}

// overviewPart is what a request asks for.
type overviewPart struct {
	prefix string
	only   string
	queue  string
}

func partOf(q *inspectpb.OverviewRequest) (overviewPart, error) {
	switch {
	case !slices.Contains([]string{"", "services", "jobs", "queues"}, q.Only):
		return overviewPart{}, status.Error(codes.InvalidArgument,
			"only must be services, jobs or queues")
	case len(q.Queue) == 0:
		return overviewPart{prefix: string(q.Prefix), only: q.Only}, nil
	case len(q.Prefix) > 0 || q.Only != "":
		return overviewPart{}, status.Error(codes.InvalidArgument,
			"give queue without prefix and only")
	}
	return overviewPart{string(q.Queue) + "/", "queues", string(q.Queue)}, nil
}

func (p overviewPart) of(r *overview.Report) *overview.Report {
	if p.only == "" {
		return r
	}
	return programs.Select(r, func(*overview.Service) bool { return p.only == "services" },
		func(*overview.Job) bool { return p.only == "jobs" },
		func(q *overview.Queue) bool {
			return p.only == "queues" && (p.queue == "" || q.Name == p.queue)
		})
}
