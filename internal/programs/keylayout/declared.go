package keylayout

// Declares reports whether a key of this part shows that its folder is a queue. The mark is there
// for that. The queues of cairn 0.11.0 have none, but only a worker or a pause writes the others.
func (p QueuePart) Declares() bool { return p != PartTask && p != PartAside }

// MarkOf returns the queue whose MarkKey a key is.
func MarkOf(key string) (queue string, ok bool) {
	k, ok := SplitQueueKey(key)
	return k.Queue, ok && k.Part == PartMark
}

// Queues has the names of the folders that are known to be queues.
type Queues map[string]bool

// Note takes any key, and remembers the queue that it declares.
func (q Queues) Note(key string, lease int64) {
	if k, ok := SplitQueueKey(key); ok && k.Part.Declares() && RoleOf(key, "", lease) == RoleClaim {
		q[k.Queue] = true
	}
}

// RoleOf returns the role of a key. Outside of the queues, one with the form of a task is a
// setting.
func (q Queues) RoleOf(key, value string, lease int64) Role {
	role := RoleOf(key, value, lease)
	if role != RoleTask {
		return role
	}
	if k, _ := SplitQueueKey(key); q[k.Queue] && !k.Part.Declares() {
		return RoleTask
	}
	return RoleSetting
}
