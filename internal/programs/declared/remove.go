package declared

import (
	"context"
	"errors"
	"slices"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

// pageKeys is how many keys one request reads, or deletes.
const pageKeys = 1000

// ErrNoQueue means that nobody has declared the folder a queue.
var ErrNoQueue = errors.New("there is no such queue")

// Contents counts the keys in the three folders of a queue.
type Contents struct {
	Tasks  int64 // in the queue
	Failed int64 // set aside
	Taken  int64 // the tasks that a worker has, or that wait after a failure
	Others int64 // settings, locks, and the keys of other queues. They stay
}

// Preview counts what Remove would delete.
func Preview(ctx context.Context, kv client.KV, name string) (Contents, error) {
	return walk(ctx, kv, name, func([]*client.KeyValue, int64) (bool, error) { return true, nil })
}

// Remove deletes the tasks of a queue and all its records, and returns what it has deleted, also
// with an error. It only deletes, so it works in a full database. The folder stays a queue until
// its tasks are gone, so a second call finishes one that was interrupted.
func Remove(ctx context.Context, kv client.KV, name string) (Contents, error) {
	return walk(ctx, kv, name, func(run []*client.KeyValue, readAt int64) (bool, error) {
		from, to := string(run[0].Key), string(run[len(run)-1].Key)+"\x00"
		guards := []client.Cmp{client.Compare(client.ModRevision(from), "<",
			readAt+1).WithRange(to)}
		// etcd 3.7 lists keys without their leases, and a lock can have the name of a task.
		if !slices.ContainsFunc(run, func(kv *client.KeyValue) bool { return kv.Lease != 0 }) {
			guards = append(guards, client.Compare(client.LeaseValue(from), "=", 0).WithRange(to))
		}
		resp, err := kv.Txn(ctx).If(guards...).
			Then(client.OpDelete(from, client.WithRange(to))).Commit()
		return err == nil && resp.Succeeded, err
	})
}

// visitor gets keys of the queue that have no other key between them at a revision. If it returns
// false, they are read again.
type visitor func(run []*client.KeyValue, readAt int64) (done bool, _ error)

func walk(ctx context.Context, kv client.KV, name string, visit visitor) (c Contents, _ error) {
	name = keylayout.QueueName(name)
	isQueue, err := IsQueue(ctx, kv, name, 0)
	switch {
	case err != nil:
		return c, err
	case !isQueue:
		return c, ErrNoQueue
	}
	for _, infix := range []string{"/", keylayout.AsideInfix, keylayout.ClaimInfix} {
		if err := c.walkFolder(ctx, kv, name, name+infix, visit); err != nil {
			return c, err
		}
	}
	return c, nil
}

func (c *Contents) walkFolder(
	ctx context.Context, kv client.KV, name, folder string, visit visitor,
) error {
	isOwn := func(found *client.KeyValue) bool {
		k, ok := keylayout.QueueKeyOf(string(found.Key), found.Lease)
		return ok && keylayout.QueueName(k.Queue) == name
	}
	limit := int64(pageKeys)
	for from, more := folder, true; more; {
		page, err := readPage(ctx, kv, from, client.GetPrefixRangeEnd(folder), limit)
		if err != nil {
			return err
		}
		more, limit = page.More, min(2*limit, pageKeys)
		for rest := page.Kvs; len(rest) > 0; {
			own, n := isOwn(rest[0]), 1
			for n < len(rest) && isOwn(rest[n]) == own {
				n++
			}
			done := true
			if own {
				done, err = visit(rest[:n], page.Header.Revision)
			}
			if err != nil {
				return err
			}
			if !done { // busy workers change a short run less often
				more, limit = true, max(int64(n)/2, 1)
				break
			}
			c.count(rest[:n], own)
			from, rest = string(rest[n-1].Key)+"\x00", rest[n:]
		}
	}
	return nil
}

// readPage reads the values, too, after a guard has failed and the limit has shrunk.
func readPage(
	ctx context.Context, kv client.KV, from, to string, limit int64,
) (*client.GetResponse, error) {
	options := []client.OpOption{client.WithRange(to)}
	if limit == pageKeys {
		options = append(options, client.WithKeysOnly())
	}
	return paging.Read(limit, func(limit int64) (*client.GetResponse, error) {
		return kv.Get(ctx, from, append(options, client.WithLimit(limit))...)
	})
}

func (c *Contents) count(run []*client.KeyValue, own bool) {
	for _, kv := range run {
		switch k, _ := keylayout.SplitQueueKey(string(kv.Key)); {
		case !own:
			c.Others++
		case k.Part == keylayout.PartTask:
			c.Tasks++
		case k.Part == keylayout.PartAside:
			c.Failed++
		case k.Part == keylayout.PartClaim:
			c.Taken++
		}
	}
}
