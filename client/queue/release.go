package queue

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/internal/ttl"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

const (
	firstBackoff   = 2 * time.Second // the shortest lease of a server with default timeouts
	longestBackoff = 5 * time.Minute
)

// Release gives back a task that has failed, and does not wait. The workers go on with other tasks.
// After 2 s, any of them gets this one again, with the same ID. That pause doubles with each
// failure, up to 5 minutes. To give a task up after some Attempts, call SetAside instead.
//
// If this process no longer has the task, nothing happens and the error is ErrTaken. After another
// error, it may still have it: call Release again, or leave the loop.
func (t *Task) Release(ctx context.Context) error {
	// The version of the task counts its failures.
	writes := []client.Op{client.OpPut(t.key, "", client.WithIgnoreValue(),
		client.WithIgnoreLease()),
		client.OpPut(t.w.q.failureKey(t.ID), t.failure().Encode())}
	err := t.release(ctx, writes)
	if retry.IsQuotaExceeded(err) { // without the record, it needs no room
		return t.release(ctx, writes[:1])
	}
	return err
}

func (t *Task) release(ctx context.Context, writes []client.Op) error {
	// An operator may have deleted the task.
	count := client.OpTxn([]client.Cmp{client.Compare(client.Version(t.key), ">", 0)}, writes,
		t.deleteRecords())

	for doublings := t.Failures; ; doublings++ {
		// The claim moves to a lease that nobody renews. To each worker, also one without Release,
		// the pause thus looks like the claim of a dead process, and needs no clock.
		length := clock.Backoff(firstBackoff, longestBackoff, doublings)
		pause, err := t.w.q.Client.Grant(ctx, ttl.Seconds(length))
		if err != nil {
			return err
		}

		err = t.commit(ctx, count,
			client.OpPut(t.claim, taskstate.BackoffClaim, client.WithLease(pause.ID)))
		if !errors.Is(err, rpctypes.ErrLeaseNotFound) { // else the call took longer than the pause
			return err
		}
	}
}
