package queue

import (
	"context"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// counterKey returns the key NAME.taken/attempts/ID, whose value is the number of deliveries
// of a task. The workers of cairn 0.8.0 and earlier must be able to share the queue:
//   - They take each write to the key of a task for a failure, so the counter has its own key.
//   - Their roles may permit only NAME/ and NAME.taken/, so the counter is among the claims. They
//     see the claim of a task that does not exist.
//   - The key ends with the ID, so the workers of an outer queue skip it.
//   - They do not delete a counter, so each search for a task deletes the orphans.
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
