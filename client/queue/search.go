package queue

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

const (
	// spareTasks are read beside those that a worker expects to need.
	spareTasks = 4
	// manyClaims take longer to read than a further request takes.
	manyClaims = 48
)

// nestedTask matches the tasks and claims of the queue a/b among the keys of the queue a.
var nestedTask = regexp.MustCompile(`/\d{19}$`)

func isNested(id string) bool { return strings.Contains(id, "/") && nestedTask.MatchString(id) }

// search returns the oldest tasks that nobody has. Without one, rev is the revision since which the
// queue may have changed.
func (w *worker) search(ctx context.Context) (free []choice, rev int64, err error) {
	if w.claims > manyClaims {
		if free, err = w.searchBehindClaims(ctx); len(free) > 0 || err != nil {
			return free, 0, err
		}
	}
	return w.searchAll(ctx)
}

// searchAll reads all claims, and the queue page by page.
func (w *worker) searchAll(ctx context.Context) (free []choice, rev int64, _ error) {
	for from := w.q.Name + "/"; ; {
		resp, err := w.readPage(ctx, from, w.claims+w.rivalry.choices+spareTasks,
			client.OpGet(w.q.Name+claims, client.WithPrefix()))
		if err != nil {
			return nil, 0, err
		}
		rev = cmp.Or(rev, resp.Header.Revision)
		page := rangeAt(resp, 0)
		taken, counters := w.q.splitClaims(rangeAt(resp, 1).Kvs)
		w.claims = len(taken)
		if err := w.q.deleteCounters(ctx, orphans(counters, w.q.Name+"/", from, page)); err != nil {
			return nil, 0, err
		}
		free = w.q.freeOf(page.Kvs, taken, counters)
		if len(free) > 0 || !page.More {
			return free, rev, nil
		}
		last := string(page.Kvs[len(page.Kvs)-1].Key)
		from = last + "\x00"
		if isNested(strings.TrimPrefix(last, w.q.Name+"/")) {
			from = nestedTask.ReplaceAllString(last, "/:") // after all digits
		}
	}
}

// searchBehindClaims reads only what follows the newest task with a claim. Up to there, it compares
// the numbers of tasks and claims. If they differ, an older task may be free, and it returns none.
// The claim of a task that somebody has deleted can hide an older task, until that claim ends.
func (w *worker) searchBehindClaims(ctx context.Context) ([]choice, error) {
	q := w.q
	firstClaim, firstCounter := q.claimKey(""), q.counterKey("")
	newest, err := q.Client.Get(ctx, firstClaim, client.WithRange(firstCounter), client.Reverse(),
		client.WithLimit(1), client.WithKeysOnly())
	if err != nil || len(newest.Kvs) == 0 {
		return nil, err
	}
	next := strings.TrimPrefix(string(newest.Kvs[0].Key), firstClaim) + "\x00"
	from := q.Name + "/" + next
	resp, err := w.readPage(ctx, from, mostChoices+w.rivalry.choices,
		client.OpGet(q.Name+"/", client.WithRange(from), client.WithCountOnly()),
		client.OpGet(firstClaim, client.WithRange(q.claimKey(next)), client.WithCountOnly()),
		client.OpGet(q.claimKey(next), client.WithRange(firstCounter)),
		client.OpGet(q.counterKey(next), client.WithRange(client.GetPrefixRangeEnd(firstClaim))))
	if err != nil {
		return nil, err
	}
	olderTasks, olderClaims := rangeAt(resp, 1).Count, rangeAt(resp, 2).Count
	if olderTasks != olderClaims {
		return nil, nil
	}
	taken, counters := q.splitClaims(slices.Concat(rangeAt(resp, 3).Kvs, rangeAt(resp, 4).Kvs))
	w.claims = int(olderClaims) + len(taken)
	return q.freeOf(rangeAt(resp, 0).Kvs, taken, counters), nil
}

// readPage reads tasks from a key on, and then further ranges at the same revision.
func (w *worker) readPage(
	ctx context.Context, from string, limit int, further ...client.Op,
) (*client.TxnResponse, error) {
	toEnd := client.WithRange(client.GetPrefixRangeEnd(w.q.Name + "/"))
	return paging.Read(int64(limit), func(limit int64) (*client.TxnResponse, error) {
		page := client.OpGet(from, toEnd, client.WithLimit(limit))
		return w.q.Client.Txn(ctx).Then(append([]client.Op{page}, further...)...).Commit()
	})
}

func rangeAt(resp *client.TxnResponse, i int) *pb.RangeResponse {
	return resp.Responses[i].GetResponseRange()
}

func (q Queue) freeOf(
	tasks []*mvccpb.KeyValue, taken, counters map[string]*mvccpb.KeyValue,
) (free []choice) {
	for _, kv := range tasks {
		if id := q.idOf(kv); taken[id] == nil && !isNested(id) {
			free = append(free, choice{id, kv, counters[id]})
		}
	}
	return free
}
