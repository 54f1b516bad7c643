package keylayout

import (
	"strconv"
	"strings"
	"time"
)

// The records of a queue are below NAME.taken/, because roles permit only that, NAME/ and
// NAME.failed/. Each key ends like an ID, by which all readers tell it from a setting.
const (
	// FailureInfix is in NAME.taken/failures/ID, the last failure of a task in the queue.
	FailureInfix = ClaimInfix + "failures/"
	// AsideFailureInfix is in NAME.taken/set-aside/ID, that of a task that is set aside.
	AsideFailureInfix = ClaimInfix + "set-aside/"

	pauseInfix = ClaimInfix + "paused/"
	// markInfix looks like the counters of an inner queue that has no tasks. So cairn 0.11.0 takes
	// the mark for no task and no setting, and none of its workers deletes it.
	markInfix = ClaimInfix + "queue" + CounterInfix
	noTask    = "0000000000000000000" // ends the keys that belong to the whole queue
)

// QueueName returns the one form of a name: NAME/ and NAME are the same queue.
func QueueName(name string) string { return strings.TrimRight(name, "/") }

// MarkKey returns the key that declares a queue.
func MarkKey(queue string) string { return queue + markInfix + noTask }

// MarkValue is the value of a MarkKey. No reader depends on it.
const MarkValue = `{"version":1}`

// PauseKey returns the key of a queue during whose life no worker takes a task.
func PauseKey(queue string) string { return queue + pauseInfix + noTask }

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
	PartMark
)

var queueInfixes = []struct {
	infix string
	part  QueuePart
}{
	{markInfix, PartMark}, // the first one, because it ends like that of the counters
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

// QueueKeyOf recognises the keys that have the form of those of a queue.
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
			isOfQueue := i.part == PartPause || i.part == PartMark
			if ok && (!isOfQueue || id == noTask) {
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
