package keylayout

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Role says what a key is for. A command touches only the keys of its own role, so all roles can
// share a prefix.
type Role string

// These are the roles. Each value is the word for it in a message.
const (
	RoleSetting  Role = "setting"      // each key that has no other role, also one with a TTL
	RoleInstance Role = "instance"     // of a service
	RoleMark     Role = "drain mark"   // takes an instance out of its service
	RoleLock     Role = "lock"         // holds, or waits for, a lock or an election
	RoleTask     Role = "task"         // of a queue, also one that is set aside
	RoleClaim    Role = "claim"        // a queue's key below NAME.taken/, such as a hold on a task
	RoleJob      Role = "job's record" // the last run of "cairn lock --once-per"

	RoleRecord Role = "instance's record" // what an instance of "cairn run" says about itself
)

// RecordRoot comes before the prefix of a service in the keys of its records. They cannot be beside
// its instances: some callers read all that begins with the name, or all below their own root.
const RecordRoot = ".cairn/instances/"

// These are the parts of the keys of queues and jobs.
const (
	// ClaimInfix is in NAME.taken/ID, which has the lease of the worker.
	ClaimInfix = ".taken/"
	// CounterInfix is in NAME.taken/attempts/ID, which has no lease.
	CounterInfix = ClaimInfix + "attempts/"
	// AsideInfix is in NAME.failed/ID, which keeps a task that is set aside.
	AsideInfix = ".failed/"
	// JobSuffix makes the key of a job's record from the name of its lock.
	JobSuffix = ".last-run"
)

// RoleOf returns the role that a key shows by itself. A key that could also be a setting is one: a
// wrong instance is missing among the variables of a program.
//
// RoleTask only says that the key is a task if its folder is a queue. Ask Queues.RoleOf before you
// leave such a key out, or treat it otherwise than a setting.
//
// Only RoleInstance and RoleJob depend on the value. Without it, such a key is a setting or a lock.
func RoleOf(key, value string, lease int64) Role {
	if strings.HasPrefix(key, RecordRoot) {
		return RoleRecord
	}
	if lease == 0 {
		return roleWithoutLease(key, value)
	}
	_, endsWithLease := QueueOf(key, lease)
	_, _, inReadWriteLock := ReadWriteLockOf(key)
	_, _, isMark := DrainedOf(key)
	switch {
	case isMark:
		return RoleMark
	case inReadWriteLock && !endsWithLease:
		return RoleLock
	case isLiveInstance(key, value, lease): // before the locks: its key may end with its lease, too
		return RoleInstance
	case endsWithLease:
		return RoleLock
	case strings.HasSuffix(folderOf(key), ClaimInfix):
		return RoleClaim
	}
	return RoleSetting
}

func roleWithoutLease(key, value string) Role {
	folder := folderOf(key)
	_, _, isMark := DrainedOf(key)
	switch {
	case isMark:
		return RoleMark
	case strings.HasSuffix(folder, CounterInfix): // before the tasks: it ends with the ID of one
		return RoleClaim
	case folder != "" && IsTaskID(key[len(folder):]): // a task may have any value
		if isQueueRecord(key) {
			return RoleClaim
		}
		return RoleTask
	case isJobRecord(key, value):
		return RoleJob
	case isStaticInstance(key, value):
		return RoleInstance
	}
	return RoleSetting
}

// folderOf returns the key up to its last slash, with that slash.
func folderOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

// IsTaskID reports whether the key NAME/id, without a lease, is a task of the queue NAME. An ID has
// the nanoseconds since 1970. Or it is what "date +%s%N" prints with a date that does not know %N,
// as on older versions of macOS.
func IsTaskID(id string) bool {
	const secondDigits, nanosecondDigits = 10, 19
	digits := 0
	for digits < len(id) && id[digits] >= '0' && id[digits] <= '9' {
		digits++
	}
	rest := id[digits:]
	return (digits == nanosecondDigits && rest == "") ||
		(digits == secondDigits && (rest == "N" || rest == "%N"))
}

// TaskID returns the ID of a task that is added at a time. It is one also if the clock is wrong.
func TaskID(added time.Time) string { return fmt.Sprintf("%019d", max(added.UnixNano(), 0)) }

// isLiveInstance takes a key with a lease. A bare address is also a usual value of a setting with a
// TTL, and of a candidate in an election. So its key must show that it is an instance.
func isLiveInstance(key, value string, lease int64) bool {
	in, ok := InstanceOf(key, value, lease)
	return ok && (in.Layout != HostPort || strings.HasSuffix(key, "/"+value))
}

// isStaticInstance takes a key without a lease. People keep such keys as they keep settings, such
// as redis = {"addr": "..."}, or the records of CoreDNS. Only NAME/ADDRESS is surely an instance.
func isStaticInstance(key, value string) bool {
	if !strings.Contains(key, ":") { // this spares most settings the parser
		return false
	}
	address := AddressOf(value)
	return address != "" && strings.HasSuffix(key, "/"+address)
}

// isJobRecord takes each version of the record, so that a later release keeps its keys.
func isJobRecord(key, value string) bool {
	name, ok := strings.CutSuffix(key, JobSuffix)
	var record struct{ Holder string }
	return ok && json.Unmarshal([]byte(value), &record) == nil &&
		strings.HasPrefix(record.Holder, name+"/")
}
