// Package overview computes from keys how services, jobs and queues are, and what is wrong with
// them. The commands, the doctor, the metrics and the console all show its result. It has no I/O
// and no clock.
//
// A command reads the keys once. A member keeps a View current, so that a scrape reads no keys:
//
//	v := overview.New()
//	for each key in overview.Ranges(prefix), and then for each change {
//		v.Put(key) or v.Delete(name)
//	}
//	report := v.At(time.Now())
package overview

import (
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Key is a key of the store. A View keeps Name, and no part of Value.
type Key struct {
	Name     string
	Value    string // it may be left out unless NeedsValue asks for it
	Lease    int64
	Created  int64 // revision
	Modified int64 // revision
}

// KeyOf converts a key of a response.
func KeyOf(kv *mvccpb.KeyValue) Key {
	return Key{string(kv.Key), string(kv.Value), kv.Lease, kv.CreateRevision, kv.ModRevision}
}

// View has what the keys say. Its memory follows the keys that exist, and a setting costs none. It
// is not safe for concurrent use.
type View struct {
	services services
	jobs     jobs
	queues   queues
}

// New returns a view without keys.
func New() *View { return &View{newServices(), newJobs(), newQueues()} }

// Ranges returns the keys that tell of all services, jobs and queues with a prefix, in order and
// without overlap. The prefix NAME/ includes the one with exactly that name.
func Ranges(prefix string) []wire.Range {
	ranges := []wire.Range{wire.Prefix(prefix)}
	beside := []wire.Range{RecordRange(prefix)}
	if name, ok := strings.CutSuffix(prefix, "/"); ok {
		beside = append(beside, wire.One(name+keylayout.JobSuffix))
		beside = append(beside, queueRanges(name)...)
	}
	for _, r := range beside {
		if !strings.HasPrefix(r.Lo, prefix) {
			ranges = append(ranges, r)
		}
	}
	slices.SortFunc(ranges, func(a, b wire.Range) int { return strings.Compare(a.Lo, b.Lo) })
	return ranges
}

// RecordRange returns the records of the instances of all services with a prefix.
func RecordRange(prefix string) wire.Range { return wire.Prefix(keylayout.RecordRoot + prefix) }

// NeedsValue reports whether Put looks at the value of a key. It is false for tasks and for most
// settings, so a member need not read those from its disk.
func NeedsValue(name string, lease int64) bool {
	switch role := keylayout.RoleOf(name, "", lease); role {
	case keylayout.RoleRecord:
		return !strings.HasSuffix(name, roster.AliveSuffix)
	case keylayout.RoleMark:
		return false
	case keylayout.RoleTask, keylayout.RoleClaim:
		return queueNeedsValue(name, role)
	}
	return lease != 0 || strings.HasSuffix(name, keylayout.JobSuffix) ||
		strings.Contains(name, ":")
}

// Put takes a key that is new, or was written. The order of the keys does not matter.
func (v *View) Put(k Key) {
	v.Delete(k.Name) // with another value or lease, it may have had another role
	role := keylayout.RoleOf(k.Name, k.Value, k.Lease)
	v.services.put(k, role)
	v.jobs.put(k, role)
	v.queues.put(k, role)
}

// Delete takes a key that is gone. It may be one that the view does not have.
func (v *View) Delete(name string) {
	v.services.delete(name)
	v.jobs.delete(name)
	v.queues.delete(name)
}

// Apply takes the changes of a follower.
func (v *View) Apply(update follow.Update) {
	for _, c := range update.Changes {
		if c.Kind == follow.Put {
			v.Put(KeyOf(c.KV))
		} else {
			v.Delete(string(c.KV.Key))
		}
	}
}

// Report is a view at one time. Each list is in the order of its names. Later changes of the view
// leave it as it is. All texts come from users: pass them through words.Shown for a terminal.
type Report struct {
	Services []Service `json:"services"`
	Jobs     []Job     `json:"jobs"`
	Queues   []Queue   `json:"queues"`
	Problems []Problem `json:"problems"` // of the services, then the jobs, then the queues
}

// At returns the report for a time.
func (v *View) At(now time.Time) *Report {
	r := &Report{Services: v.services.list(), Jobs: v.jobs.list(now), Queues: v.queues.list(now)}
	for i := range r.Services {
		r.Problems = append(r.Problems, r.Services[i].Problems()...)
	}
	for i := range r.Jobs {
		r.Problems = append(r.Problems, r.Jobs[i].Problems()...)
	}
	for i := range r.Queues {
		r.Problems = append(r.Problems, r.Queues[i].Problems()...)
	}
	return r
}
