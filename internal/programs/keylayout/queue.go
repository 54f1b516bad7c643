package keylayout

import (
	"strconv"
	"strings"
	"time"
)

// The records of a queue are below NAME.taken/. Roles permit only that, NAME/ and NAME.failed/, and
// cairn 0.10.0 takes keys below the other two for tasks. Each key ends like an ID: a worker of that
// release on the queue a would run any other key of the queue a/b.
const (
	// FailureInfix is in NAME.taken/failures/ID, the last failure of a task in the queue.
	FailureInfix = ClaimInfix + "failures/"
	// AsideFailureInfix is in NAME.taken/set-aside/ID, that of a task that is set aside.
	AsideFailureInfix = ClaimInfix + "set-aside/"

	pauseInfix = ClaimInfix + "paused/"
	pauseID    = "0000000000000000000"
)

// PauseKey returns the key of a queue during whose life no worker takes a task.
func PauseKey(queue string) string { return queue + pauseInfix + pauseID }

// QueuePart says what a key is to its queue.
type QueuePart int

// The parts of a queue.
const (
	PartTask QueuePart = iota
	PartClaim
	PartCounter
	PartFailure
	PartAside
	PartAsideFailure
	PartPause
)

var queueInfixes = []struct {
	infix string
	part  QueuePart
}{
	{ClaimInfix, PartClaim},
	{CounterInfix, PartCounter},
	{FailureInfix, PartFailure},
	{AsideInfix, PartAside},
	{AsideFailureInfix, PartAsideFailure},
	{pauseInfix, PartPause},
	{"/", PartTask}, // the last one, because each infix ends like it
}

// QueueKey is what a key of a queue says without its value.
type QueueKey struct {
	Queue string
	ID    string // of the task
	Part  QueuePart
}

// QueueKeyOf recognises the keys of a queue.
func QueueKeyOf(key string, lease int64) (_ QueueKey, ok bool) {
	k, ok := SplitQueueKey(key)
	if !ok {
		return QueueKey{}, false
	}
	role := RoleOf(key, "", lease)
	return k, role == RoleTask || role == RoleClaim
}

// SplitQueueKey is QueueKeyOf for a key whose role is known. A lock can have such a key, too.
func SplitQueueKey(key string) (_ QueueKey, ok bool) {
	folder := folderOf(key)
	if id := key[len(folder):]; IsTaskID(id) {
		for _, i := range queueInfixes {
			queue, ok := strings.CutSuffix(folder, i.infix)
			if ok && (i.part != PartPause || id == pauseID) {
				return QueueKey{queue, id, i.part}, true
			}
		}
	}
	return QueueKey{}, false
}

// isQueueRecord reports whether a key is the failure of a task, or the pause of a queue.
func isQueueRecord(key string) bool {
	k, _ := SplitQueueKey(key)
	return k.Part == PartFailure || k.Part == PartAsideFailure || k.Part == PartPause
}

// TaskTime returns when a task was added, by the clock of its producer. It is the zero time if the
// ID does not tell.
func TaskTime(id string) time.Time {
	digits := strings.TrimRight(id, "%N")
	n, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case err != nil || !IsTaskID(id):
		return time.Time{}
	case digits != id: // see IsTaskID
		return time.Unix(n, 0).UTC()
	}
	return time.Unix(0, n).UTC()
}
