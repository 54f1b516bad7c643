package taskstate

import (
	"cmp"
	"strconv"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// State says what a task waits for.
type State string

// The states of a task.
const (
	Waiting State = "waiting" // for a worker
	Taken   State = "taken"   // by a worker, which may have died within the last TTL
	Paused  State = "paused"  // after a failure
	Aside   State = "failed"  // until somebody puts it back
)

// These are the causes that no worker has given.
const (
	// WorkerLost means that the worker's lease has ended before the worker has ended its attempt.
	WorkerLost = "worker lost"
	// UnknownCause means that the worker has reported a failure without a cause.
	UnknownCause = "unknown"
)

// Keys are those of one task in the queue, at one revision. Only Task is never nil. Its value is
// not read.
type Keys struct {
	Task    *mvccpb.KeyValue
	Claim   *mvccpb.KeyValue
	Counter *mvccpb.KeyValue
	Failure *mvccpb.KeyValue
}

// Task is what the keys say about a task.
type Task struct {
	State    State `json:"state"`
	Attempts int   `json:"attempts"` // 0 for one that is set aside
	// Claim says who has taken it, and when. It is empty if that is not known.
	Claim Record `json:"claim,omitzero"`
	// LastFailure has no Cause only if the task has not failed.
	LastFailure Record `json:"last_failure,omitzero"`
}

// StateOf returns the state of a task in the queue, from the value of its claim.
func StateOf(claimed bool, claim string) State {
	switch {
	case !claimed:
		return Waiting
	case claim == BackoffClaim:
		return Paused
	}
	return Taken
}

// Of judges a task in the queue.
func Of(k Keys) Task {
	t := Task{State: StateOf(k.Claim != nil, string(k.Claim.GetValue())),
		Attempts: Attempts(k.Task, k.Counter)}
	ended := t.Attempts
	if t.State == Taken {
		t.Claim, ended = Decode(k.Claim.Value), ended-1
	}
	t.LastFailure = LastFailure(k.Task, k.Failure, ended)
	return t
}

// OfAside judges a task that is set aside. failure may be nil.
func OfAside(task, failure *mvccpb.KeyValue) Task {
	r := Decode(ownKey(task, failure).GetValue())
	r.Cause = cmp.Or(r.Cause, UnknownCause)
	return Task{State: Aside, LastFailure: r}
}

// Attempts returns the deliveries of a task so far. counter may be nil.
func Attempts(task, counter *mvccpb.KeyValue) int {
	// Other text counts as 0, and stops no worker.
	n, _ := strconv.Atoi(string(ownKey(task, counter).GetValue()))
	return max(n, 0)
}

// LastFailure returns how the last of a task's ended attempts has failed. failure may be nil.
//
// A worker that dies writes nothing. But each one that reports a failure also writes the key of the
// task, in the same revision as its record.
func LastFailure(task, failure *mvccpb.KeyValue, ended int) Record {
	failure = ownKey(task, failure)
	r := Decode(failure.GetValue())
	switch {
	case ended <= 0:
		return Record{}
	case r.Attempt == ended:
		r.Cause = cmp.Or(r.Cause, UnknownCause)
		return r
	case task.ModRevision == task.CreateRevision: // nobody has reported a failure
		return Record{Attempt: ended, Cause: WorkerLost}
	case r.Attempt > 0 && task.ModRevision == failure.ModRevision: // nobody has since the record
		return Record{Attempt: ended, Cause: WorkerLost}
	}
	return Record{Attempt: ended, Cause: UnknownCause} // a write to the task without a record
}

// ownKey returns nil for a key that is older than its task. That belongs to an earlier task with
// the same ID, so a task that is put back begins again.
func ownKey(task, kv *mvccpb.KeyValue) *mvccpb.KeyValue {
	if kv.GetModRevision() < task.CreateRevision {
		return nil
	}
	return kv
}
