package overview

import (
	"strconv"
	"strings"
	"time"
	"unicode"
)

// ProblemKind says what is wrong. The values are stable: metrics and JSON have them.
type ProblemKind string

// These are the kinds.
const (
	InstancesLost ProblemKind = "instances_lost"
	RolloutHalted ProblemKind = "rollout_halted"
	JobFailed     ProblemKind = "job_failed"
	JobOverdue    ProblemKind = "job_overdue"
	JobHangs      ProblemKind = "job_hangs"
	TasksOld      ProblemKind = "tasks_old"
	TasksSetAside ProblemKind = "tasks_set_aside"
)

// Subject is a kind of program. The values are stable: metrics and the API have them.
type Subject string

// These are the subjects.
const (
	Services Subject = "services"
	Jobs     Subject = "jobs"
	Queues   Subject = "queues"
)

// Subjects has all of them.
var Subjects = []Subject{Services, Jobs, Queues}

// ProblemKinds has each kind. The metrics count them, and deploy/monitoring has an alert for each.
var ProblemKinds = map[Subject][]ProblemKind{
	Services: {InstancesLost, RolloutHalted},
	Jobs:     {JobFailed, JobOverdue, JobHangs},
	Queues:   {TasksOld, TasksSetAside},
}

// Problem is something that needs a person. A name has at most one of each kind.
type Problem struct {
	Kind  ProblemKind `json:"kind"`
	Name  string      `json:"name"`           // of the service, the job or the queue
	Count int         `json:"count"`          // of instances, failed runs or tasks; at least 1
	Since time.Time   `json:"since,omitzero"` // zero if the keys do not tell
	// Text says in English what is wrong, and Advice what ends it. Both are whole sentences that
	// are safe for a terminal. Advice has no command: only its reader knows how to connect.
	Text   string `json:"text"`
	Advice string `json:"advice"`
}

// Word returns the name of a key or a machine for a sentence of advice. It quotes all but a plain
// name: whoever may write a record must not be able to add advice of their own.
func Word(name string) string {
	isOdd := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-/:[]@", r)
	}
	if name == "" || strings.ContainsFunc(name, isOdd) {
		return strconv.Quote(name)
	}
	return name
}
