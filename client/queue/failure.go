package queue

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
)

// sweptFailures is how many records of tasks that are set aside SetAside checks. It adds only one.
const sweptFailures = 4

// machine is empty if the system does not tell its name.
var machine = sync.OnceValue(func() string {
	name, _ := os.Hostname()
	return name
})

// Failure says how an attempt has failed.
type Failure struct {
	// Cause is the Cause of the Task, or "unknown" if it had none. It is "worker lost" if the
	// worker has died or left its loop. It is empty if no attempt has failed.
	Cause  string
	Worker string    // the host name; empty if it is not known
	Time   time.Time // zero if it is not known
}

func (q Queue) failureKey(id string) string { return q.name() + keylayout.FailureInfix + id }

func (q Queue) asideFailureKey(id string) string {
	return q.name() + keylayout.AsideFailureInfix + id
}

// failure returns the record for a failure of this attempt.
func (t *Task) failure() taskstate.Record {
	return taskstate.Record{Worker: machine(), Time: time.Now(), Attempt: t.Attempts,
		Cause: t.Cause}
}

// deleteRecords deletes what the workers have noted about a task that leaves the queue.
func (t *Task) deleteRecords() []client.Op {
	ops := []client.Op{client.OpDelete(t.counter)}
	if t.Failures > 0 {
		ops = append(ops, client.OpDelete(t.w.q.failureKey(t.w.q.idOf(t.stored))))
	}
	return ops
}

// prepareAside returns the record for SetAside. sweep deletes a few records whose tasks somebody
// has dropped. The worker goes round all records in this way.
func (t *Task) prepareAside(ctx context.Context) (_ taskstate.Record, sweep []client.Op, _ error) {
	q, from := t.w.q, taskIDs.from
	if next := t.w.sweepFrom.Load(); next != nil {
		from = *next
	}
	resp, err := q.Client.Txn(ctx).Then(client.OpGet(q.failureKey(t.ID)),
		idRange{from, taskIDs.to}.get(q.asideFailureKey(""), client.WithKeysOnly(),
			client.WithLimit(sweptFailures))).Commit()
	if err != nil {
		return taskstate.Record{}, nil, err
	}

	for _, kv := range rangeAt(resp, 1).Kvs {
		id := strings.TrimPrefix(string(kv.Key), q.asideFailureKey(""))
		from = id + "\x00"
		if keylayout.IsTaskID(id) && id != t.ID {
			dropped := client.Compare(client.Version(q.AsidePrefix()+id), "=", 0)
			sweep = append(sweep, client.OpTxn([]client.Cmp{dropped},
				[]client.Op{client.OpDelete(string(kv.Key))}, nil))
		}
	}
	if !rangeAt(resp, 1).More {
		from = taskIDs.from
	}
	t.w.sweepFrom.Store(&from)

	if t.Cause != "" || t.Attempts == 1 {
		return t.failure(), sweep, nil
	}
	var earlier *client.KeyValue
	if kvs := rangeAt(resp, 0).Kvs; len(kvs) > 0 {
		earlier = kvs[0]
	}
	return taskstate.LastFailure(t.stored, earlier, t.Attempts-1), sweep, nil
}

// sweepFailures deletes the records of each kind of which no task is left. An operator may have
// dropped the tasks.
func (q Queue) sweepFailures(ctx context.Context) error {
	for _, prefixes := range []struct {
		records string
		tasks   string
	}{{q.failureKey(""), q.taskKey("")}, {q.asideFailureKey(""), q.AsidePrefix()}} {
		left, err := q.Client.Do(ctx, taskIDs.get(prefixes.records, client.WithCountOnly()))
		if err == nil && left.Get().Count > 0 {
			noTask := client.Compare(client.Version(prefixes.tasks+taskIDs.from), "=", 0).
				WithRange(prefixes.tasks + taskIDs.to)
			sweep := client.OpDelete(prefixes.records+taskIDs.from,
				client.WithRange(prefixes.records+taskIDs.to))
			_, err = q.Client.Txn(ctx).If(noTask).Then(sweep).Commit()
		}
		// A worker that sets nothing aside needs no permission for those tasks.
		if err != nil && !errors.Is(err, rpctypes.ErrPermissionDenied) {
			return err
		}
	}
	return nil
}
