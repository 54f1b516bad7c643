package overview

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// Job is a command of "cairn lock --once-per".
type Job struct {
	Name string `json:"name"`
	// Record is the last run. Its Result is never empty: it may be Running or Unknown.
	jobrecord.Record
	LastSuccess time.Time `json:"last_success,omitzero"` // the end of that run
	// Due is the time from which the job is overdue, or hangs if it runs. It is zero if the runner
	// has stored no period.
	Due time.Time `json:"due,omitzero"`
	// Failed says that the last run that has ended has failed. So a new start does not clear it.
	Failed  bool `json:"failed"`
	Overdue bool `json:"overdue"`
	Hangs   bool `json:"hangs"`
}

// jobOf judges a record whose Result is set.
func jobOf(name string, r jobrecord.Record, now time.Time) Job {
	j := Job{Name: name, Record: r, LastSuccess: r.Success().To}
	if r.Result == jobrecord.Running {
		j.Due, j.Failed = r.HangsAt(), r.Failures > 0
		j.Hangs = !j.Due.IsZero() && now.After(j.Due)
		return j
	}
	j.Due, j.Failed = r.OverdueAt(), r.Result != jobrecord.OK
	j.Overdue = !j.Due.IsZero() && now.After(j.Due)
	return j
}

// Problems returns JobFailed, JobOverdue and JobHangs, if they apply.
func (j *Job) Problems() (problems []Problem) {
	if !j.Failed && !j.Overdue && !j.Hangs {
		return nil
	}
	name, machine := words.Shown(j.Name), Word(j.Machine)
	started := j.Started.UTC().Format(time.RFC3339)
	retire := "If the job is retired, delete the key " + Word(j.Name+jobrecord.Suffix) + "."

	if j.Failed {
		earlier := min(max(j.Failures, 0), math.MaxInt-1)
		p := Problem{Kind: JobFailed, Name: j.Name, Count: earlier + 1, Since: j.Ended,
			Advice: "The next run that succeeds ends this. " + retire}
		switch j.Result {
		case jobrecord.Running:
			p.Count--
			p.Text = fmt.Sprintf("The job %s has failed (%s), and runs again on %s.", name,
				words.Shown(j.LastFailure), machine)
		case jobrecord.Unknown:
			p.Text = fmt.Sprintf("The job %s has no result: its runner on %s has vanished after "+
				"the start at %s.", name, machine, started)
		default:
			p.Text = fmt.Sprintf("The job %s has failed on %s in its run of %s: %s.", name, machine,
				started, words.Shown(j.Result))
		}
		p.Text += j.lastSuccess()
		problems = append(problems, p)
	}
	if j.Overdue {
		problems = append(problems, Problem{Kind: JobOverdue, Name: j.Name, Count: 1, Since: j.Due,
			Text: fmt.Sprintf("The job %s is overdue: it has not started since %s, and its period "+
				"is %s.", name, started, Word(j.ScheduleText())) + j.lastSuccess(),
			Advice: "Check its scheduler on " + machine + ". " + retire})
	}
	if j.Hangs {
		problems = append(problems, Problem{Kind: JobHangs, Name: j.Name, Count: 1, Since: j.Due,
			Text: fmt.Sprintf("The job %s hangs: it has run on %s since %s, and its period is %s.",
				name, machine, started, Word(j.ScheduleText())) + j.lastSuccess(),
			Advice: "No other run can start. Stop it on " + machine + "."})
	}
	return problems
}

func (j *Job) lastSuccess() string {
	switch {
	case j.Result == jobrecord.OK:
		return ""
	case j.LastSuccess.IsZero():
		return " No success is known."
	}
	return " Its last success was at " + j.LastSuccess.UTC().Format(time.RFC3339) + "."
}

type jobs struct {
	records map[string]*jobrecord.Record // by key
	holders map[string]struct{}          // the keys of all locks: a record may come later
}

func newJobs() jobs { return jobs{map[string]*jobrecord.Record{}, map[string]struct{}{}} }

func (j *jobs) put(k Key, role keylayout.Role) {
	switch role {
	case keylayout.RoleLock:
		j.holders[k.Name] = struct{}{}
	case keylayout.RoleJob:
		if r, err := jobrecord.Parse(k.Name, []byte(k.Value)); err == nil {
			j.records[k.Name] = r
		}
	}
}

func (j *jobs) delete(key string) {
	delete(j.records, key)
	delete(j.holders, key)
}

func (j *jobs) list(now time.Time) []Job {
	list := make([]Job, 0, len(j.records))
	for key, stored := range j.records {
		r := *stored
		_, isHeld := j.holders[r.Holder]
		r.Result = r.ResultIf(isHeld)
		if !r.IsRetired(now) {
			list = append(list, jobOf(strings.TrimSuffix(key, jobrecord.Suffix), r, now))
		}
	}
	slices.SortFunc(list, func(a, b Job) int { return strings.Compare(a.Name, b.Name) })
	return list
}
