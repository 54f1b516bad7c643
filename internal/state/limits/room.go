package limits

import "strings"

// A worker writes its claim before it can delete a task. Without room beyond the quota, nobody
// could empty a queue that has reached it. From protocol level 5 on, the records that a transaction
// puts may exceed a quota by this much. That is enough for 3,000 tasks that fail at one time.
//
// Members must apply a log alike, so a change of this file needs a new level.
const (
	WorkerKeys  = 10_000
	WorkerBytes = 4 << 20
)

// IsWorkerRecord reports whether a key is below NAME.taken/, and ends with the ID of a task. It
// does not ask package keylayout, which changes freely.
func IsWorkerRecord(key string) bool {
	id := key[strings.LastIndexByte(key, '/')+1:]
	rest := strings.TrimLeft(id, "0123456789")
	isID := (len(id) == 19 && rest == "") ||
		(len(id)-len(rest) == 10 && (rest == "N" || rest == "%N"))
	return isID && strings.Contains(key, ".taken/")
}
