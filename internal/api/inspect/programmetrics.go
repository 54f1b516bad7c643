package inspect

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

// maxProgramSeries bounds the series that have the name of a service, a job or a queue.
const maxProgramSeries = 10_000

// The label is "name", because Prometheus and its operator set "job" and "service" themselves.
var (
	programsKnown = programDesc("programs_known",
		"1 if this member knows how the services, jobs and queues are. With 0, it has no series "+
			"of them.")
	programsTooMany = programDesc("programs_too_many",
		"1 if the keys of the services, the jobs or the queues exceed their memory. The member "+
			"then has no series of those.", "of")
	programsWithProblem = programDesc("programs_with_problem",
		"Services, jobs or queues that have a kind of problem.", "problem")
	programsOmitted = programDesc("programs_omitted_series",
		"Series of services, jobs and queues that exceed the bound: of problems, or of figures.",
		"of")
	programProblem = programDesc("program_problem",
		"A problem of a service, job or queue, with the number of its instances, runs or tasks.",
		"name", "problem")
	serviceInstances = programDesc("service_instances",
		"Instances of a service in each state that has any.", "name", "state")
	serviceListed = programDesc("service_listed_instances",
		"Instances of a service that callers find.", "name")
	jobStart = programDesc("job_last_start_timestamp_seconds",
		"The Unix time at which the last run of a job has started.", "name")
	jobSuccess = programDesc("job_last_success_timestamp_seconds",
		"The Unix time at which the last good run of a job has ended.", "name")
	queueTasks = programDesc("queue_tasks", "Tasks of a queue in each state.", "name", "state")
	queueAge   = programDesc("queue_oldest_task_timestamp_seconds",
		"The Unix time at which the oldest task without a worker was added.", "name")
	queuePaused  = programDesc("queue_paused", "1 if a queue is paused.", "name")
	queuePartial = programDesc("queue_partial",
		"1 if a queue is so long that the member counts only its oldest tasks.", "name")
)

func programDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("cairn_"+name, help, labels, nil)
}

type programMetrics struct {
	tracker *programs.Tracker
	named   bool
}

// ProgramMetrics returns the metrics of services, jobs and queues. Without named, they only count
// the problems: /metrics has no login.
func (s *Server) ProgramMetrics(named bool) prometheus.Collector {
	return programMetrics{s.programs, named}
}

// Describe implements prometheus.Collector.
func (programMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{programsKnown, programsTooMany, programsWithProblem,
		programsOmitted, programProblem, serviceInstances, serviceListed, jobStart, jobSuccess,
		queueTasks, queueAge, queuePaused, queuePartial} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (p programMetrics) Collect(out chan<- prometheus.Metric) {
	var all []series
	if p.named {
		snapshot := p.tracker.Snapshot(context.Background())
		all = append(countSeries(snapshot), namedSeries(snapshot, maxProgramSeries)...)
	} else {
		all = countSeries(p.tracker.ForProblems(context.Background()))
	}
	for _, s := range all {
		out <- prometheus.MustNewConstMetric(s.desc, prometheus.GaugeValue, s.value, s.labels...)
	}
}

type series struct {
	desc   *prometheus.Desc
	value  float64
	labels []string
}

// countSeries returns those without a name. A count that the member does not know is missing.
func countSeries(snapshot programs.Snapshot) []series {
	if snapshot.Unknown != "" {
		return []series{{desc: programsKnown}}
	}
	counts := map[overview.ProblemKind]float64{}
	for _, p := range snapshot.Report.Problems {
		counts[p.Kind]++
	}
	out := []series{{desc: programsKnown, value: 1}}
	for _, subject := range overview.Subjects {
		if slices.Contains(snapshot.TooMany, subject) {
			out = append(out, series{programsTooMany, 1, []string{string(subject)}})
			continue
		}
		out = append(out, series{programsTooMany, 0, []string{string(subject)}})
		for _, kind := range overview.ProblemKinds[subject] {
			out = append(out, series{programsWithProblem, counts[kind], []string{string(kind)}})
		}
	}
	return out
}

// namedSeries gives the services, the jobs and the queues each a third of the room. What one does
// not need goes to the others.
func namedSeries(snapshot programs.Snapshot, room int) (out []series) {
	if snapshot.Unknown != "" {
		return nil
	}
	r := snapshot.Report
	var services, jobs, queues subjectSeries
	for i := range r.Services {
		services.add(r.Services[i].Problems(), serviceSeries(&r.Services[i]))
	}
	for i := range r.Jobs {
		jobs.add(r.Jobs[i].Problems(), jobSeries(&r.Jobs[i]))
	}
	for i, q := range r.Queues {
		queues.add(r.Queues[i].Problems(), queueSeries(&q, snapshot.Partial[q.Name]))
	}

	subjects := []subjectSeries{services, jobs, queues}
	slices.SortStableFunc(subjects, func(a, b subjectSeries) int { return cmp.Compare(a.n, b.n) })
	var omittedProblems, omittedFigures int
	for i, s := range subjects {
		kept := s.within((room - len(out)) / (len(subjects) - i))
		problems := max(len(s.problems)-len(kept), 0)
		omittedProblems, omittedFigures = omittedProblems+problems,
			omittedFigures+s.n-len(kept)-problems
		out = append(out, kept...)
	}
	return append(out, series{programsOmitted, float64(omittedProblems), []string{"problems"}},
		series{programsOmitted, float64(omittedFigures), []string{"figures"}})
}

// subjectSeries has all series of the services, of the jobs or of the queues.
type subjectSeries struct {
	problems []overview.Problem
	troubled [][]series // the figures of each program that has a problem
	healthy  [][]series
	n        int
}

func (s *subjectSeries) add(problems []overview.Problem, figures []series) {
	s.problems, s.n = append(s.problems, problems...), s.n+len(problems)+len(figures)
	if len(problems) > 0 {
		s.troubled = append(s.troubled, figures)
	} else {
		s.healthy = append(s.healthy, figures)
	}
}

// within gives its room to the problems, then to the figures of the programs that have one, and
// then to the other figures.
func (s *subjectSeries) within(room int) []series {
	out := first(problemSeries(s.problems), room)
	for _, figures := range slices.Concat(s.troubled, s.healthy) {
		if len(out)+len(figures) > room { // a part of its states would mislead
			break
		}
		out = append(out, figures...)
	}
	return out
}

// problemSeries lets the kinds take turns, so that a cut leaves some of each.
func problemSeries(problems []overview.Problem) (out []series) {
	type ranked struct {
		series
		rank int // among those of its kind
	}
	var all []ranked
	counts := map[overview.ProblemKind]int{}
	for _, p := range problems {
		labels := []string{nameLabel(p.Name), string(p.Kind)}
		all = append(all, ranked{series{programProblem, float64(p.Count), labels}, counts[p.Kind]})
		counts[p.Kind]++
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	for _, r := range all {
		out = append(out, r.series)
	}
	return out
}

func serviceSeries(s *overview.Service) []series {
	name, counts := nameLabel(s.Name), map[overview.State]float64{}
	for i := range s.Instances {
		counts[s.Instances[i].State]++
	}
	out := []series{{serviceListed, float64(s.Listed), []string{name}}}
	for state, n := range counts { // in any order
		out = append(out, series{serviceInstances, n, []string{name, string(state)}})
	}
	return out
}

func jobSeries(j *overview.Job) []series {
	name := []string{nameLabel(j.Name)}
	return append(timeSeries(jobStart, j.Started, name),
		timeSeries(jobSuccess, j.LastSuccess, name)...)
}

func queueSeries(q *overview.Queue, partial bool) []series {
	name := nameLabel(q.Name)
	out := timeSeries(queueAge, q.Oldest, []string{name})
	for state, n := range map[string]int{ // in any order
		"waiting": q.Waiting, "taken": q.Taken, "backoff": q.Backoff, "failed": q.Failed,
	} {
		out = append(out, series{queueTasks, float64(n), []string{name, state}})
	}
	paused := series{queuePaused, 0, []string{name}}
	if q.Paused {
		paused.value = 1
	}
	if partial {
		out = append(out, series{queuePartial, 1, []string{name}})
	}
	return append(out, paused)
}

// timeSeries returns no series for the zero time.
func timeSeries(d *prometheus.Desc, t time.Time, labels []string) []series {
	if t.IsZero() {
		return nil
	}
	return []series{{d, float64(t.Unix()), labels}}
}

// nameLabel shortens a long name. The result is longer than each name that stays whole, and its
// hash tells it from the other long ones.
func nameLabel(name string) string {
	if len(name) > access.MaxSampleKey {
		hash := sha256.Sum256([]byte(name))
		name = fmt.Sprintf("%s...%x", name[:access.MaxSampleKey], hash[:16])
	}
	return label(name)
}
