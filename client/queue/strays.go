package queue

import (
	"context"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// adoptStrays moves the keys that were written for the name NAME/ to those of the queue NAME, and
// reports whether it has moved any. They come from cairn 0.11.0, or from a producer over HTTP. They
// lie below NAME/ before all tasks, so each search from the start meets them.
func (q Queue) adoptStrays(ctx context.Context, kvs []*mvccpb.KeyValue) (moved bool, _ error) {
	for _, kv := range kvs {
		if string(kv.Key) >= q.taskKey(taskIDs.from) {
			break
		}
		k, ok := keylayout.QueueKeyOf(string(kv.Key), kv.Lease)
		records, isWhole := recordsOf[k.Part]
		if !ok || !isWhole || keylayout.QueueName(k.Queue) != q.name() {
			continue
		}
		done, err := q.adopt(ctx, kv, k, records)
		if err != nil && !retry.IsQuotaExceeded(err) { // the other tasks will make room
			return moved, err
		}
		moved = moved || done
	}
	return moved, nil
}

// recordsOf has the keys that move, with the folders of the records that move with them. A record
// that is older than its task does not count.
var recordsOf = map[keylayout.QueuePart][]string{
	keylayout.PartTask:  {keylayout.CounterInfix, keylayout.FailureInfix},
	keylayout.PartAside: {keylayout.AsideFailureInfix},
	keylayout.PartPause: nil,
}

// adopt moves one key, unless a worker has it, or its new place is not free.
func (q Queue) adopt(
	ctx context.Context, kv *mvccpb.KeyValue, k keylayout.QueueKey, records []string,
) (moved bool, _ error) {
	placeOf := func(stray *mvccpb.KeyValue) string {
		return q.name() + string(stray.Key[len(k.Queue):])
	}
	strays := []*mvccpb.KeyValue{kv}
	for _, infix := range records {
		record, err := q.Client.Get(ctx, k.Queue+infix+k.ID)
		if err != nil {
			return false, err
		}
		strays = append(strays, record.Kvs...)
	}
	guards := []client.Cmp{client.Compare(client.Version(placeOf(kv)), "=", 0),
		client.Compare(client.Version(k.Queue+keylayout.ClaimInfix+k.ID), "=", 0)}
	var moves []client.Op
	for _, stray := range strays {
		key := string(stray.Key)
		guards = append(guards, client.Compare(client.ModRevision(key), "=", stray.ModRevision))
		moves = append(moves, client.OpDelete(key),
			client.OpPut(placeOf(stray), string(stray.Value)))
	}
	resp, err := q.Client.Txn(ctx).If(guards...).Then(moves...).Commit()
	return err == nil && resp.Succeeded, err
}
