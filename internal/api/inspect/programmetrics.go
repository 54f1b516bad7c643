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

type programMetrics struct{ tracker *programs.Tracker }

// ProgramMetrics returns the metrics of services, jobs and queues. They have their names.
func (s *Server) ProgramMetrics() prometheus.Collector { return programMetrics{s.programs} }

// Describe implements prometheus.Collector.
func (programMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{programsKnown, programsOmitted, programProblem,
		serviceInstances, serviceListed, jobStart, jobSuccess, queueTasks, queueAge, queuePaused,
		queuePartial} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (p programMetrics) Collect(out chan<- prometheus.Metric) {
	for _, s := range programSeries(p.tracker.Snapshot(context.Background()), maxProgramSeries) {
		out <- prometheus.MustNewConstMetric(s.desc, prometheus.GaugeValue, s.value, s.labels...)
	}
}

type series struct {
	desc   *prometheus.Desc
	value  float64
	labels []string
}

// programSeries gives its room to the problems, then to the figures of the programs that have one,
// and then to the other figures.
func programSeries(snapshot programs.Snapshot, room int) []series {
	if snapshot.Unknown != "" {
		return []series{{desc: programsKnown}}
	}
	r := snapshot.Report
	out := problemSeries(r.Problems)
	omittedProblems, omittedFigures := max(len(out)-room, 0), 0
	out = first(out, room)

	var figures [2][][]series // of the programs with a problem, and of the others
	add := func(problems []overview.Problem, of []series) {
		i := 1 - min(len(problems), 1)
		figures[i] = append(figures[i], of)
	}
	for i := range r.Services {
		add(r.Services[i].Problems(), serviceSeries(&r.Services[i]))
	}
	for i, q := range r.Queues {
		add(r.Queues[i].Problems(), queueSeries(&q, snapshot.Partial[q.Name]))
	}
	for i := range r.Jobs {
		add(r.Jobs[i].Problems(), jobSeries(&r.Jobs[i]))
	}
	for _, of := range slices.Concat(figures[:]...) {
		if omittedFigures > 0 || len(out)+len(of) > room { // a part of its states would mislead
			omittedFigures += len(of)
			continue
		}
		out = append(out, of...)
	}
	return append(out, series{desc: programsKnown, value: 1},
		series{programsOmitted, float64(omittedProblems), []string{"problems"}},
		series{programsOmitted, float64(omittedFigures), []string{"figures"}})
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
