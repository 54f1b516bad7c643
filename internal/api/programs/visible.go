package programs

import (
	"strings"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Visible returns the part of a report whose names have a prefix, and whose keys a user may read.
// It takes a service, job or queue only with all its keys: a state follows from several of them.
func Visible(r *overview.Report, prefix string, mayRead func(wire.Range) bool) *overview.Report {
	shows := func(name string, beside ...wire.Range) bool {
		if !strings.HasPrefix(name+"/", prefix) {
			return false
		}
		for _, r := range beside {
			if !mayRead(r) {
				return false
			}
		}
		return mayRead(wire.Prefix(name + "/"))
	}
	return Select(r,
		func(s *overview.Service) bool { return shows(s.Name, overview.RecordRange(s.Name+"/")) },
		func(j *overview.Job) bool { return shows(j.Name, wire.One(j.Name+keylayout.JobSuffix)) },
		func(q *overview.Queue) bool { return shows(q.Name) && MayReadQueue(q.Name, mayRead) })
}

// MayReadQueue reports whether a user may read all keys of a queue.
func MayReadQueue(name string, mayRead func(wire.Range) bool) bool {
	return mayRead(wire.Prefix(name+"/")) && mayRead(wire.Prefix(name+keylayout.ClaimInfix)) &&
		mayRead(wire.Prefix(name+keylayout.AsideInfix))
}

// Select returns the services, jobs and queues that the functions want, with their problems. No
// list of the result is nil.
func Select(r *overview.Report, service func(*overview.Service) bool,
	job func(*overview.Job) bool, queue func(*overview.Queue) bool,
) *overview.Report {
	out := &overview.Report{Problems: []overview.Problem{}}
	out.Services = selected(r.Services, service, &out.Problems)
	out.Jobs = selected(r.Jobs, job, &out.Problems)
	out.Queues = selected(r.Queues, queue, &out.Problems)
	return out
}

// program is a pointer to a service, a job or a queue.
type program[T any] interface {
	*T
	Problems() []overview.Problem
}

func selected[T any, P program[T]](all []T, wants func(P) bool, problems *[]overview.Problem) []T {
	out := []T{}
	for i := range all {
		if p := P(&all[i]); wants(p) {
			out, *problems = append(out, *p), append(*problems, p.Problems()...)
		}
	}
	return out
}
