package queue

import (
	"context"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// maxForeign bounds the foreign keys that one loop names.
const maxForeign = 20

type foreignReport struct{}

// WithForeignKeys returns a context for Tasks and List. They leave alone each key below NAME/ that
// is no task, such as a setting or a lock, and call report once for it. last says that they will
// name no further key. With any other context, they write a warning to the log of the client.
func WithForeignKeys(ctx context.Context, report func(key string, last bool)) context.Context {
	return context.WithValue(ctx, foreignReport{}, report)
}

func roleOf(kv *mvccpb.KeyValue) keylayout.Role {
	return keylayout.RoleOf(string(kv.Key), string(kv.Value), kv.Lease)
}

// isTask takes the key PREFIX/id. If the ID has a slash, a task belongs to another queue.
func isTask(id string, kv *mvccpb.KeyValue) bool {
	return keylayout.IsTaskID(id) && roleOf(kv) == keylayout.RoleTask
}

// foreignKeys names the keys that one loop leaves alone.
type foreignKeys struct {
	report func(key string, last bool)
	named  map[string]bool
}

func (q Queue) newForeignKeys(ctx context.Context) *foreignKeys {
	report, ok := ctx.Value(foreignReport{}).(func(string, bool))
	if !ok {
		report = func(key string, last bool) {
			q.Client.GetLogger().Sugar().Warnw("a key of the queue is no task, and is left alone",
				"queue", q.Name, "key", key, "last-warning", last)
		}
	}
	return &foreignKeys{report, map[string]bool{}}
}

func (f *foreignKeys) full() bool { return len(f.named) == maxForeign }

// note takes a key that is no task of this queue. The keys of a queue below it surprise nobody.
func (f *foreignKeys) note(kv *mvccpb.KeyValue) {
	key := string(kv.Key)
	if f.full() || f.named[key] {
		return
	}
	if role := roleOf(kv); role != keylayout.RoleTask && role != keylayout.RoleClaim {
		f.named[key] = true
		f.report(key, f.full())
	}
}
