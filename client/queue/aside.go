package queue

import (
	"context"
	"errors"
	"fmt"

	"github.com/cairn-kv/cairn/client"
)

// asideInfix is part of the key NAME.failed/ID, which keeps a task that is set aside.
const asideInfix = ".failed/"

// ErrNotAside is returned by Retry if no task with the ID is set aside.
var ErrNotAside = errors.New("no such task is set aside")

// AsidePrefix is the prefix of the tasks that are set aside. SetAside, Retry and List need
// permission for it.
func (q Queue) AsidePrefix() string { return q.Name + asideInfix }

// SetAside takes a task out of the queue, and keeps it until Retry puts it back. Its errors are
// those of Done.
func (t *Task) SetAside(ctx context.Context) error {
	return t.Done(ctx, client.OpPut(t.w.q.AsidePrefix()+t.ID, t.Value))
}

// Retry puts back a task that is set aside. It keeps its ID and its place in the queue, and its
// Attempts begin again.
func (q Queue) Retry(ctx context.Context, id string) error {
	aside, key := q.AsidePrefix()+id, q.Name+"/"+id
	for {
		read, err := q.Client.Txn(ctx).
			Then(client.OpGet(aside), client.OpGet(key, client.WithCountOnly())).Commit()
		if err != nil {
			return err
		}
		found := rangeAt(read, 0).Kvs
		if len(found) == 0 {
			return ErrNotAside
		}
		if rangeAt(read, 1).Count > 0 {
			return fmt.Errorf("the queue has another task with the ID %q: try again after it", id)
		}
		moved, err := q.Client.Txn(ctx).
			If(client.Compare(client.ModRevision(aside), "=", found[0].ModRevision),
				client.Compare(client.Version(key), "=", 0)).
			Then(client.OpPut(key, string(found[0].Value)), client.OpDelete(aside)).Commit()
		if err != nil || moved.Succeeded {
			return err
		}
	}
}
