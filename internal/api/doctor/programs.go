package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// problemFindings has the code of each kind of problem.
var problemFindings = map[overview.ProblemKind]Finding{
	overview.InstancesLost: {Code: "instances-lost"},
	overview.RolloutHalted: {Code: "rollout-halted"},
	overview.JobFailed:     {Code: "job-failed"},
	overview.JobOverdue:    {Code: "job-overdue"},
	overview.JobHangs:      {Code: "job-hangs"},
	overview.TasksOld:      {Code: "tasks-old"},
	overview.TasksSetAside: {Code: "tasks-set-aside"},
}

// maxText bounds the bytes of each text in a finding about a program. Users choose the names.
const maxText = 1000

// Programs returns the findings about services, jobs and queues. None is severe: the cluster itself
// works.
func Programs(r *overview.Report) []Finding {
	l := programList{counts: map[overview.ProblemKind]int{}}
	for i := range r.Services {
		s := &r.Services[i]
		for _, p := range s.Problems() {
			l.add(p, "service", serviceValues(s, p.Kind), words.Cairn("services", s.Name+"/"))
		}
	}
	for i := range r.Jobs {
		j := &r.Jobs[i]
		for _, p := range j.Problems() {
			l.add(p, "job", jobValues(j), words.Cairn("locks", j.Name+"/"))
		}
	}
	for _, q := range r.Queues {
		for _, p := range q.Problems() {
			l.add(p, "queue", values{}, words.Cairn("queue", "list", q.Name))
		}
	}
	if more := len(r.Problems) - len(l.found); more > 0 {
		l.found = append(l.found, Finding{
			Code:     "programs-more",
			Where:    "programs",
			What:     fmt.Sprintf("more problems of these kinds: %d", more),
			Advice:   "list all services and jobs. The web console also lists all queues",
			Values:   values{"count": strconv.Itoa(more)},
			Commands: []words.Command{words.Cairn("services"), words.Cairn("locks")},
		})
	}
	return l.found
}

// programList has up to maxListed findings of each kind.
type programList struct {
	found  []Finding
	counts map[overview.ProblemKind]int
}

func (l *programList) add(p overview.Problem, subject string, v values, next words.Command) {
	if l.counts[p.Kind] == maxListed {
		return
	}
	l.counts[p.Kind]++

	v["name"], v["count"] = p.Name, strconv.Itoa(p.Count)
	for name, text := range v { // in any order
		v[name] = shortened(words.Shown(text))
	}
	f := problemFindings[p.Kind]
	f.Where, f.Values = subject+" "+v["name"], v
	f.What = shortened(strings.TrimPrefix(p.Text, "The "+f.Where+" ")) // it is printed after Where
	f.Advice = shortened(p.Advice)
	// The command would take a name with a dash for a flag, and a terminal must not get the others.
	if v["name"] == p.Name && !strings.HasPrefix(p.Name, "-") {
		f.Commands = []words.Command{next}
	}
	l.found = append(l.found, f)
}

func shortened(text string) string {
	if len(text) <= maxText {
		return text
	}
	return strings.ToValidUTF8(text[:maxText], "") + "..."
}

func serviceValues(s *overview.Service, kind overview.ProblemKind) values {
	if h := s.Halt; kind == overview.RolloutHalted {
		return values{"revision": fmt.Sprint(h.Revision), "address": h.Instance,
			"machine": h.Machine, "reason": string(h.Reason), "cause": h.Cause}
	}
	lost := slices.IndexFunc(s.Instances, func(in overview.Instance) bool { return in.Lost })
	in := s.Instances[lost]
	return values{"listed": strconv.Itoa(s.Listed), "address": in.Address,
		"machine": overview.Word(in.Machine), "state": string(in.State), "cause": in.Cause,
		"key": overview.Word(roster.Prefix(s.Name) + in.Address)}
}

func jobValues(j *overview.Job) values {
	result := j.Result
	if result == jobrecord.Running {
		result = j.LastFailure
	}
	return values{"machine": overview.Word(j.Machine), "result": result,
		"started": j.Started.UTC().Format(time.RFC3339), "period": overview.Word(j.ScheduleText()),
		"key": overview.Word(j.Name + jobrecord.Suffix)}
}

// ProgramsUnknownCode is the code of the finding of ProgramsUnknown.
const ProgramsUnknownCode = "programs-unknown"

// ProgramsUnknown returns the finding that nobody has examined the programs. reason is a value of
// programs.Unknown, or the text of an error.
func ProgramsUnknown(reason string) Finding {
	known := map[string][2]string{
		"unhealthy": {"the member is unhealthy, or has no leader", "repair the cluster first"},
		"loading":   {"the member still reads their keys", "run the doctor again: it goes on"},
		"too-many": {"their keys do not fit into the memory that a member has for them",
			"give the members 2 GiB or more (--memory-limit), or list them by prefix"},
		"unreadable": {"the member cannot read their keys", "check its disk and its log"},
	}[reason]
	return Finding{
		Code:   ProgramsUnknownCode,
		Where:  "programs",
		What:   "services, jobs and queues were not examined: " + cmp.Or(known[0], reason),
		Advice: cmp.Or(known[1], "run the doctor again, or look at `cairn services` and `cairn locks`"),
		Values: values{"reason": reason},
	}
}
