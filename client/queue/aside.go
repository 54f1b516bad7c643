package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// ErrNotAside is returned by Retry if no task with the ID is set aside.
var ErrNotAside = errors.New("no such task is set aside")

// ErrIDInUse is returned by Retry while the queue has another task with the ID.
var ErrIDInUse = errors.New("the queue has another task with the ID")

// AsidePrefix is the prefix of the tasks that are set aside. SetAside, Retry and List need
// permission for it.
func (q Queue) AsidePrefix() string { return q.name() + keylayout.AsideInfix }

// isAside takes the key NAME.failed/id. Its ID may be one that a producer has chosen: workers of
// cairn 0.10.0 have set aside such keys, too.
func isAside(id string, kv *client.KeyValue) bool {
	return isTask(id, kv) || (kv.Lease == 0 && roleOf(kv) == keylayout.RoleSetting)
}

// SetAside takes a task out of the queue, and keeps it until Retry puts it back. If another task
// with the same ID is set aside already, this one gets a new ID. Without a Cause, it keeps the
// failure of the attempt before this one. The errors are those of Done.
func (t *Task) SetAside(ctx context.Context) error {
	failure, sweep, err := t.prepareAside(ctx)
	if err != nil {
		return err
	}
	for id := t.ID; ; id = keylayout.TaskID(time.Now()) {
		aside := t.w.q.AsidePrefix() + id
		move := []client.Op{client.OpDelete(t.key), client.OpDelete(t.claim),
			client.OpPut(aside, t.Value), client.OpPut(t.w.q.asideFailureKey(id), failure.Encode())}
		resp, err := t.w.q.Client.Txn(ctx).
			If(t.guard, client.Compare(client.Version(aside), "=", 0)).
			Then(slices.Concat(move, t.deleteRecords(), sweep)...).
			Else(client.OpTxn([]client.Cmp{t.guard}, nil, nil)).Commit()
		switch {
		case err != nil:
			return err
		case resp.Succeeded:
			t.ID = id
			t.end()
			return nil
		case !resp.Responses[0].GetResponseTxn().Succeeded:
			t.end()
			return ErrTaken
		}
	}
}

// Retry puts back a task that is set aside. It keeps its ID and its place in the queue, and its
// Attempts begin again. One whose ID is no time gets a new ID, because no worker would take it.
func (q Queue) Retry(ctx context.Context, id string) error {
	return q.RetryTogether(ctx, []string{id})
}

// RetryTogether is Retry for several tasks in one transaction: it puts back all of them, or none.
// With the default limits of a member, that holds up to 42 tasks, and 1.5 MiB.
func (q Queue) RetryTogether(ctx context.Context, ids []string) error {
	keys, reads, now := make([]string, len(ids)), []client.Op{}, time.Now()
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			return ErrNotAside // as for a second call of Retry
		}
		keys[i] = q.taskKey(id)
		if !keylayout.IsTaskID(id) {
			keys[i] = q.taskKey(keylayout.TaskID(now.Add(time.Duration(i))))
		}
		reads = append(reads, client.OpGet(q.AsidePrefix()+id),
			client.OpGet(keys[i], client.WithCountOnly()))
	}
	for {
		read, err := q.Client.Txn(ctx).Then(reads...).Commit()
		if err != nil {
			return err
		}
		var unchanged []client.Cmp
		var moves []client.Op
		for i, id := range ids {
			aside, found := q.AsidePrefix()+id, rangeAt(read, 2*i).Kvs
			if len(found) == 0 || !isAside(id, found[0]) {
				return ErrNotAside
			}
			if rangeAt(read, 2*i+1).Count > 0 {
				return fmt.Errorf("%w %q: try again after it", ErrIDInUse, id)
			}
			unchanged = append(unchanged,
				client.Compare(client.ModRevision(aside), "=", found[0].ModRevision),
				client.Compare(client.Version(keys[i]), "=", 0))
			moves = append(moves, client.OpPut(keys[i], string(found[0].Value)),
				client.OpDelete(aside), client.OpDelete(q.asideFailureKey(id)))
		}
		moved, err := q.Client.Txn(ctx).If(unchanged...).Then(moves...).Commit()
		if err != nil || moved.Succeeded {
			return err
		}
	}
}
