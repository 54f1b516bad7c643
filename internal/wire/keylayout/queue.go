package keylayout

import (
	"strconv"
	"strings"
	"time"
)

// The records of a queue are below NAME.taken/ and NAME.failed/, because roles permit only those
// and NAME/. Each key ends like an ID: a worker of cairn 0.10.0 on the queue a would take any other
// key of the queue a/b for a task. docs/format/queue.md has the values.
const (
	// FailureInfix is in NAME.taken/failures/ID, the last failure of a task in the queue.
	FailureInfix = ClaimInfix + "failures/"
	// AsideFailureInfix is in NAME.failed/failures/ID, that of a task that is set aside.
	AsideFailureInfix = AsideInfix + "failures/"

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
	k, ok := splitQueueKey(key)
	if !ok || (k.Part == PartPause && k.ID != pauseID) {
		return QueueKey{}, false
	}
	role := RoleOf(key, "", lease)
	return k, role == RoleTask || role == RoleClaim
}

func splitQueueKey(key string) (_ QueueKey, ok bool) {
	folder := folderOf(key)
	if id := key[len(folder):]; IsTaskID(id) {
		for _, i := range queueInfixes {
			if queue, ok := strings.CutSuffix(folder, i.infix); ok {
				return QueueKey{queue, id, i.part}, true
			}
		}
	}
	return QueueKey{}, false
}

// isQueueRecord reports whether a key is the failure of a task, or the pause of a queue.
func isQueueRecord(key string) bool {
	k, _ := splitQueueKey(key)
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
	case digits != id: // see taskID
		return time.Unix(n, 0).UTC()
	}
	return time.Unix(0, n).UTC()
}
