package queue

import (
	"context"
	"slices"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
)

// counterInfix is part of the key NAME.taken/attempts/ID, whose value is the number of deliveries
// of a task. The workers of cairn 0.8.0 and earlier must be able to share the queue:
//   - They take each write to the key of a task for a failure, so the counter has its own key.
//   - Their roles may permit only NAME/ and NAME.taken/, so the counter is among the claims. They
//     see the claim of a task that does not exist.
//   - The key ends with the ID, so the workers of an outer queue skip it: see nestedTask.
//   - They do not delete a counter, so each search for a task deletes the orphans.
const counterInfix = "attempts/"

func (q Queue) counterKey(id string) string { return q.Name + claims + counterInfix + id }

// splitClaims sorts the keys below NAME.taken/ into claims and counters, by the IDs of their tasks.
func (q Queue) splitClaims(kvs []*mvccpb.KeyValue) (taken, counters map[string]*mvccpb.KeyValue) {
	taken, counters = map[string]*mvccpb.KeyValue{}, map[string]*mvccpb.KeyValue{}
	for _, kv := range kvs {
		name := strings.TrimPrefix(string(kv.Key), q.Name+claims)
		if id, ok := strings.CutPrefix(name, counterInfix); ok && kv.Lease == 0 {
			counters[id] = kv
		} else {
			taken[name] = kv
		}
	}
	return taken, counters
}

// attempts returns the deliveries of a task so far. counter may be nil. A counter that is older
// than its task belongs to an earlier task with the same ID, so a task that is put back begins
// at 0.
func attempts(task, counter *mvccpb.KeyValue) int {
	if counter.GetModRevision() < task.CreateRevision {
		return 0
	}
	n, _ := strconv.Atoi(string(counter.Value)) // other text counts as 0, and stops no worker
	return max(n, 0)
}

// orphans returns the IDs of the counters whose tasks are missing in a page of the queue. The page
// begins at the key from. It says nothing about the tasks of other pages.
func orphans(
	counters map[string]*mvccpb.KeyValue, prefix, from string, page *pb.RangeResponse,
) (ids []string) {
	for id := range counters {
		key := prefix + id
		at, found := slices.BinarySearchFunc(page.Kvs, key, compareKey)
		inLaterPage := page.More && at == len(page.Kvs)
		if !found && key >= from && !inLaterPage {
			ids = append(ids, id)
		}
	}
	return ids
}

func compareKey(kv *mvccpb.KeyValue, key string) int { return strings.Compare(string(kv.Key), key) }

// deleteCounters deletes the counters of tasks that do not exist.
func (q Queue) deleteCounters(ctx context.Context, ids []string) error {
	for _, id := range ids {
		_, err := q.Client.Txn(ctx).If(client.Compare(client.Version(q.Name+"/"+id), "=", 0)).
			Then(client.OpDelete(q.counterKey(id))).Commit()
		if err != nil {
			return err
		}
	}
	return nil
}
