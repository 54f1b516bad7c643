package overview

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
	"github.com/cairn-kv/cairn/internal/wire"
)

// OldTaskAge is the age from which a task that no worker has is a problem.
const OldTaskAge = time.Hour

// Queue is a folder that was declared a queue.
type Queue struct {
	Name string `json:"name"`
	// These count the tasks in each taskstate.State.
	Waiting int `json:"waiting"`
	Taken   int `json:"taken"`
	Backoff int `json:"backoff"` // in the pause after a failure
	Failed  int `json:"failed"`  // set aside

	// Oldest is when the oldest task in the queue that no worker has was added. Old counts those
	// that have reached OldTaskAge.
	Oldest time.Time `json:"oldest,omitzero"`
	Old    int       `json:"old"`

	Paused      bool      `json:"paused"` // no worker takes a task
	PausedSince time.Time `json:"paused_since,omitzero"`
}

// Problems returns TasksOld and TasksSetAside, if they apply. Tasks are meant to gather in a paused
// queue, so their age is no problem there.
func (q *Queue) Problems() (problems []Problem) {
	name := words.Shown(q.Name)
	if q.Old > 0 && !q.Paused {
		problems = append(problems, Problem{Kind: TasksOld, Name: q.Name, Count: q.Old,
			Since: q.Oldest.Add(OldTaskAge),
			Text: fmt.Sprintf("The queue %s has %s older than an hour.", name,
				words.Counted(int64(q.Old), "waiting task")),
			Advice: "Check that its workers run and do not hang, or start more of them."})
	}
	if q.Failed > 0 {
		problems = append(problems, Problem{Kind: TasksSetAside, Name: q.Name, Count: q.Failed,
			Text: fmt.Sprintf("The queue %s has set aside %s.", name,
				words.Counted(int64(q.Failed), "failed task")),
			Advice: "List the queue to see the cause. Repair that, and retry or delete the tasks."})
	}
	return problems
}

// Task is a task of a queue, without its value.
type Task struct {
	ID    string    `json:"id"`
	Added time.Time `json:"added,omitzero"`
	taskstate.Task
}

// Tasks returns the oldest tasks of a queue, at most perState of each state. Those that are set
// aside come last.
func (v *View) Tasks(queue string, perState int) (tasks []Task) {
	keys := v.queues[queue]
	if keys == nil || !keys.isDeclared() {
		return nil
	}
	counts := map[taskstate.State]int{}
	for _, id := range slices.Sorted(maps.Keys(keys[keylayout.PartTask])) {
		state := keys.stateOf(id)
		if counts[state] < perState {
			counts[state]++
			tasks = append(tasks, Task{id, keylayout.TaskTime(id), taskstate.Of(taskstate.Keys{
				Task: keys.get(keylayout.PartTask, id), Claim: keys.get(keylayout.PartClaim, id),
				Counter: keys.get(keylayout.PartCounter, id),
				Failure: keys.get(keylayout.PartFailure, id)})})
		}
	}
	aside := slices.Sorted(maps.Keys(keys[keylayout.PartAside]))
	for _, id := range aside[:min(len(aside), perState)] {
		tasks = append(tasks, Task{id, keylayout.TaskTime(id), taskstate.OfAside(
			keys.get(keylayout.PartAside, id), keys.get(keylayout.PartAsideFailure, id))})
	}
	return tasks
}

// IsQueue reports whether a key of the view has declared a queue.
func (v *View) IsQueue(name string) bool {
	return v.queues[name] != nil && v.queues[name].isDeclared()
}

// queues has the keys of each queue by its name, also of a folder that may be declared later.
type queues map[string]*queueKeys

// queueKeys has the keys of each keylayout.QueuePart by their IDs.
type queueKeys [keylayout.PartMark + 1]map[string]queueKey

type queueKey struct {
	created  int64
	modified int64
	value    string // empty for a task
}

// maxQueueValue is more than any record has. A longer value is not kept.
const maxQueueValue = 4096

func newQueues() queues { return queues{} }

// queueRanges returns the keys of a queue that are not below NAME/.
func queueRanges(name string) []wire.Range {
	return []wire.Range{wire.Prefix(name + keylayout.AsideInfix),
		wire.Prefix(name + keylayout.ClaimInfix)}
}

func queueNeedsValue(_ string, role keylayout.Role) bool { return role == keylayout.RoleClaim }

func (q queues) put(k Key, role keylayout.Role) {
	if role != keylayout.RoleTask && role != keylayout.RoleClaim {
		return
	}
	at, ok := keylayout.SplitQueueKey(k.Name)
	if !ok {
		return
	}
	keys := q[at.Queue]
	if keys == nil {
		keys = new(queueKeys)
		q[at.Queue] = keys
	}
	if keys[at.Part] == nil {
		keys[at.Part] = map[string]queueKey{}
	}
	kept := queueKey{created: k.Created, modified: k.Modified}
	if role == keylayout.RoleClaim && len(k.Value) <= maxQueueValue {
		kept.value = strings.Clone(k.Value)
	}
	keys[at.Part][at.ID] = kept
}

func (q queues) delete(name string) {
	at, ok := keylayout.SplitQueueKey(name)
	keys := q[at.Queue]
	if !ok || keys == nil {
		return
	}
	delete(keys[at.Part], at.ID)
	if len(keys[at.Part]) == 0 {
		keys[at.Part] = nil // a map never shrinks
	}
	if !slices.ContainsFunc(keys[:], func(part map[string]queueKey) bool { return part != nil }) {
		delete(q, at.Queue)
	}
}

func (q queues) list(now time.Time) (all []Queue) {
	for _, name := range slices.Sorted(maps.Keys(q)) {
		if !q[name].isDeclared() {
			continue // its keys are settings
		}
		// The records that an earlier release has left behind make no queue without a task.
		queue := q[name].summary(name, now)
		if queue != (Queue{Name: name}) || q[name][keylayout.PartMark] != nil {
			all = append(all, queue)
		}
	}
	return all
}

func (k *queueKeys) isDeclared() bool {
	for part, keys := range k {
		if keys != nil && keylayout.QueuePart(part).Declares() {
			return true
		}
	}
	return false
}

func (k *queueKeys) summary(name string, now time.Time) Queue {
	q := Queue{Name: name, Failed: len(k[keylayout.PartAside])}
	for _, pause := range k[keylayout.PartPause] {
		q.Paused, q.PausedSince = true, taskstate.Decode([]byte(pause.value)).Time
	}

	// IDs sort by their times.
	oldest, lastOld := "", keylayout.TaskID(now.Add(-OldTaskAge))
	for id := range k[keylayout.PartTask] {
		switch k.stateOf(id) {
		case taskstate.Taken:
			q.Taken++
			continue
		case taskstate.Paused:
			q.Backoff++
		default:
			q.Waiting++
		}
		if id <= lastOld {
			q.Old++
		}
		if oldest == "" || id < oldest {
			oldest = id
		}
	}
	q.Oldest = keylayout.TaskTime(oldest)
	return q
}

func (k *queueKeys) stateOf(id string) taskstate.State {
	claim, claimed := k[keylayout.PartClaim][id]
	return taskstate.StateOf(claimed, claim.value)
}

// get returns nil if the key does not exist.
func (k *queueKeys) get(part keylayout.QueuePart, id string) *mvccpb.KeyValue {
	kept, ok := k[part][id]
	if !ok {
		return nil
	}
	return &mvccpb.KeyValue{CreateRevision: kept.created, ModRevision: kept.modified,
		Value: []byte(kept.value)}
}
