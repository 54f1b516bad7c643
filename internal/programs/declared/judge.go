// Package declared asks a cluster which folders were declared queues, and removes a queue. Outside
// of a queue, a key with the name of a task is a setting. docs/format/queue.md has the keys.
package declared

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// IsQueue asks whether a folder was declared a queue at a revision. 0 is the newest one.
func IsQueue(ctx context.Context, kv client.KV, name string, revision int64) (bool, error) {
	options := []client.OpOption{client.WithKeysOnly(), client.WithRev(revision)}
	reads := []client.Op{client.OpGet(keylayout.MarkKey(name), options...),
		client.OpGet(keylayout.PauseKey(name), options...)}
	// A task that has a claim or a failure also has a counter.
	for _, infix := range []string{keylayout.CounterInfix, keylayout.AsideFailureInfix} {
		reads = append(reads, client.OpGet(name+infix,
			append([]client.OpOption{client.WithPrefix(), client.WithLimit(1)}, options...)...))
	}
	resp, err := kv.Txn(ctx).Then(reads...).Commit()
	if err != nil {
		return false, err
	}
	queues := keylayout.Queues{}
	for _, r := range resp.Responses {
		for _, found := range r.GetResponseRange().GetKvs() {
			queues.Note(string(found.Key), found.Lease)
		}
	}
	return queues[name], nil
}

// Judge tells tasks from settings for a reader of keys. It learns the queues from the keys that it
// gets, and asks the cluster only for what lies outside of them: the keys that declare the queue
// NAME are not below NAME/. If the user may not read them, the folder's keys are settings, because
// a doubt must not leave a key out.
//
// Only one goroutine may use a Judge at a time.
type Judge struct {
	// Known has the queues that it has met.
	Known keylayout.Queues
	// Revision is that of its questions. 0 is the newest one.
	Revision int64

	kv       client.KV
	prefixes []string
	asked    map[string]answer // the folders that are not in Known
}

type answer int

const (
	notAsked answer = iota
	noQueue
	denied
)

// NewJudge returns a judge that will get all keys of some prefixes, in their order. Without
// prefixes, it may get any keys, and asks once for each folder that could be a queue.
func NewJudge(kv client.KV, prefixes ...string) *Judge {
	return &Judge{Known: keylayout.Queues{}, kv: kv, prefixes: prefixes,
		asked: map[string]answer{}}
}

// RoleOf returns the role of the next key.
func (j *Judge) RoleOf(ctx context.Context, kv *client.KeyValue) (keylayout.Role, error) {
	key := string(kv.Key)
	j.Known.Note(key, kv.Lease)
	if k, ok := keylayout.QueueKeyOf(key, kv.Lease); ok && j.mustAsk(k) {
		isQueue, err := IsQueue(ctx, j.kv, k.Queue, j.Revision)
		switch {
		case errors.Is(err, rpctypes.ErrPermissionDenied):
			j.asked[k.Queue] = denied
		case err != nil:
			return "", err
		case isQueue:
			j.Known[k.Queue] = true
		default:
			j.asked[k.Queue] = noQueue
		}
	}
	return j.Known.RoleOf(key, string(kv.Value), kv.Lease), nil
}

func (j *Judge) mustAsk(k keylayout.QueueKey) bool {
	switch {
	case j.Known[k.Queue], j.asked[k.Queue] != notAsked, k.Part.Declares():
		return false
	case k.Part == keylayout.PartAside: // NAME.failed/ comes before NAME.taken/
		return true
	}
	return !slices.ContainsFunc(j.prefixes, func(prefix string) bool {
		return strings.HasPrefix(k.Queue+keylayout.ClaimInfix, prefix)
	})
}

// IsTask is RoleOf for a filter that cannot fail. It reports whether the key is surely a task, so
// pass the keys that remain through Settings.
func (j *Judge) IsTask(ctx context.Context, kv *client.KeyValue) bool {
	role, _ := j.RoleOf(ctx, kv)
	return role == keylayout.RoleTask
}

// Settings returns the settings among some keys.
func (j *Judge) Settings(
	ctx context.Context, kvs []*client.KeyValue,
) (settings []*client.KeyValue, _ error) {
	for _, kv := range kvs {
		role, err := j.RoleOf(ctx, kv)
		if err != nil {
			return nil, err
		}
		if role == keylayout.RoleSetting {
			settings = append(settings, kv)
		}
	}
	return settings, nil
}

// Follow takes each update of a follower, for a judge that lasts. A queue may have been removed,
// and a folder may have been declared where the follower does not look.
func (j *Judge) Follow(update follow.Update) {
	maps.DeleteFunc(j.asked, func(_ string, a answer) bool { return a == noQueue })
	for _, c := range update.Changes {
		switch queue, isMark := keylayout.MarkOf(string(c.KV.Key)); {
		case isMark && c.Kind == follow.Put:
			j.Known[queue] = true
		case isMark:
			delete(j.Known, queue)
		}
	}
}
