// Package keylayout recognises the keys of locks, elections, services, queues and jobs. The client
// decides by it who waits for whom, and members show people the same. RoleOf tells each command
// which keys are its own.
package keylayout

import (
	"encoding/json"
	"strconv"
	"strings"
)

// QueueOf returns the name of a lock or an election from the key NAME/LEASE. Most clients write the
// lease in hex, and some in decimal.
func QueueOf(key string, lease int64) (name string, ok bool) {
	i := strings.LastIndexByte(key, '/')
	var text [20]byte // a member calls this for each key with a lease
	if id := key[i+1:]; i < 0 || id != string(strconv.AppendInt(text[:0], lease, 16)) &&
		id != string(strconv.AppendInt(text[:0], lease, 10)) {
		return "", false
	}
	return key[:i], true
}

// ReadWriteLockOf knows the keys NAME/read/NANOSECONDS and NAME/write/NANOSECONDS of an RWMutex.
func ReadWriteLockOf(key string) (name string, reader, ok bool) {
	const digits = 19
	if len(key) <= digits || strings.Trim(key[len(key)-digits:], "0123456789") != "" {
		return "", false, false
	}
	if name, reader = strings.CutSuffix(key[:len(key)-digits], "/read/"); reader {
		return name, true, true
	}
	name, ok = strings.CutSuffix(name, "/write/")
	return name, false, ok
}

// AddressOf returns the address in the value of an instance of a service, and "" for other values.
func AddressOf(value string) string {
	var instance struct{ Addr string }
	if json.Unmarshal([]byte(value), &instance) != nil {
		return ""
	}
	return instance.Addr
}

// DrainSuffix makes the key of a mark from the key of an instance. While the mark exists, package
// registry does not announce the instance.
const DrainSuffix = "/drained"

// InQueue reports whether a key below name/ holds that lock, or waits for it. Each key with a lease
// does, unless it is known to be an instance of a service or a claim, or to belong to another lock:
// a/b must not block a. The key NAME/LEASE takes part with any value: a candidate may announce its
// address, and to skip it would elect a second leader.
func InQueue(name, key string, lease int64, value func() string) bool {
	if queue, ok := QueueOf(key, lease); ok {
		return queue == name
	}
	if queue, _, ok := ReadWriteLockOf(key); ok && queue != name {
		return false
	}
	if lease == 0 || (folderOf(key) != name+"/" && RoleOf(key, "", lease) == RoleClaim) {
		return false
	}
	return !strings.HasPrefix(key, RecordRoot) && AddressOf(value()) == ""
}

// ServiceOf returns the name of a service from the key NAME/ADDRESS or NAME/ID of an instance. An
// address may contain slashes.
func ServiceOf(key, addr string) (name string, ok bool) {
	i := strings.LastIndexByte(key, '/')
	if addr == "" || i < 0 {
		return "", false
	}
	if name, ok := strings.CutSuffix(key, "/"+addr); ok {
		return name, true
	}
	return key[:i], true
}
