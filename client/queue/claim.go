package queue

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
)

// claimGrace is how long a worker that stops still waits for the response to its claim.
const claimGrace = time.Second

// choice is a task that was free at a search.
type choice struct {
	id      string
	task    *mvccpb.KeyValue
	counter *mvccpb.KeyValue // may be nil
}

func (c choice) attempt() int { return taskstate.Attempts(c.task, c.counter) + 1 }

func (q Queue) taskKey(id string) string { return q.name() + "/" + id }

func (q Queue) claimKey(id string) string { return q.name() + keylayout.ClaimInfix + id }

func (q Queue) idOf(task *mvccpb.KeyValue) string {
	return strings.TrimPrefix(string(task.Key), q.name()+"/")
}

// claimFirst takes the first of some tasks that is still free. It returns nil if other workers were
// faster, or if the queue is paused now.
//
// A request without a response may have made a claim, or may still make it. For one task, the
// request is repeated, and the lease of the claim decides. For several, a repetition could take a
// second task, so the session ends. Therefore a worker that has open tasks names only one.
//
// A claim counts as an attempt. So the request outlasts ctx, and its task then goes back.
func (w *worker) claimFirst(ctx context.Context, free []choice) (*Task, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		_ = clock.Sleep(late, claimGrace)
		cancel()
	})()
	if w.open.Load() > 0 {
		free = free[:1]
	}
	record := taskstate.Record{Worker: machine(), Time: time.Now()}.Encode()
	for {
		free = free[:min(len(free), w.rivalry.choices)]
		holds, take, otherwise := w.claimOf(free, record)
		resp, err := w.q.Client.Txn(late).If(holds...).Then(take...).Else(otherwise).Commit()
		switch several := len(free) > 1; {
		case err == nil && ctx.Err() != nil:
			if task := w.claimed(free, (*pb.TxnResponse)(resp)); task != nil {
				_ = task.GiveBack(late) // if it fails, the end of the lease frees the task
			}
			return nil, ctx.Err()
		case err == nil:
			return w.claimed(free, (*pb.TxnResponse)(resp)), nil
		case several && errors.Is(err, rpctypes.ErrTooManyOps):
			w.rivalry.choices, w.rivalry.mostChoices = len(free)/2, len(free)/2
		case several && client.OutcomeUnknown(err):
			return nil, concurrency.ErrSessionExpired
		case !w.pauseAfter(ctx, err):
			return nil, err
		}
	}
}

// claimOf returns a transaction that claims the first task, or else goes on with the next one. If
// none is free, it reads the claim of the last one.
func (w *worker) claimOf(
	free []choice, record string,
) (holds []client.Cmp, take []client.Op, _ client.Op) {
	c := free[0]
	claim, counter := w.q.claimKey(c.id), w.q.counterKey(c.id)
	holds = []client.Cmp{client.Compare(client.Version(claim), "=", 0), w.q.notPaused(),
		client.Compare(client.ModRevision(string(c.task.Key)), "=", c.task.ModRevision),
		client.Compare(client.ModRevision(counter), "=", c.counter.GetModRevision())}
	take = []client.Op{client.OpPut(claim, record, client.WithLease(w.s.Lease())),
		client.OpPut(counter, strconv.Itoa(c.attempt()))}
	if len(free) == 1 {
		return holds, take, client.OpGet(claim)
	}
	nextHolds, nextTake, otherwise := w.claimOf(free[1:], record)
	return holds, take, client.OpTxn(nextHolds, nextTake, []client.Op{otherwise})
}

// claimed returns the task that the transaction of claimOf has taken, or nil.
func (w *worker) claimed(free []choice, resp *pb.TxnResponse) *Task {
	place, rev := 0, resp.Header.Revision
	for ; !resp.Succeeded && place < len(free)-1; place++ {
		resp = resp.Responses[0].GetResponseTxn()
	}
	if !resp.Succeeded {
		kvs := resp.Responses[0].GetResponseRange().GetKvs()
		if len(kvs) == 0 || kvs[0].Lease != int64(w.s.Lease()) {
			return nil
		}
		rev = kvs[0].ModRevision
	}
	w.rivalry.won(place)
	w.open.Add(1)
	c := free[place]
	claim := w.q.claimKey(c.id)
	return &Task{ID: c.id, Value: string(c.task.Value), Attempts: c.attempt(),
		Failures: int(c.task.Version) - 1, w: w, key: string(c.task.Key), claim: claim,
		counter: w.q.counterKey(c.id), guard: client.Compare(client.ModRevision(claim), "=", rev),
		stored: c.task, ended: new(sync.Once)}
}
