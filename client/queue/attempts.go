package queue

import (
	"context"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// counterKey returns the key NAME.taken/attempts/ID, whose value is the number of deliveries
// of a task.
//   - Each write to the key of a task counts as a failure, so the counter has its own key.
//   - A role may permit only NAME/ and NAME.taken/, so the counter is among the claims.
//   - An operator who deletes a task leaves its counter, so each search deletes the orphans.
func (q Queue) counterKey(id string) string { return q.name() + keylayout.CounterInfix + id }

// deleteCounters deletes the counters of tasks that do not exist, with their failures.
func (q Queue) deleteCounters(ctx context.Context, ids []string) error {
	for _, id := range ids {
		_, err := q.Client.Txn(ctx).If(client.Compare(client.Version(q.taskKey(id)), "=", 0)).
			Then(client.OpDelete(q.counterKey(id)), client.OpDelete(q.failureKey(id))).Commit()
		if err != nil {
			return err
		}
	}
	return nil
}
