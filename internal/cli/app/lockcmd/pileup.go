package lockcmd

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// maxWaiting bounds the calls that wait in one period, as those of a scheduler that calls each
// minute for a daily job. One is enough, and the others stand in if its machine fails.
const maxWaiting = 10

// isReplaced decides whether a call that waits behind a run may leave. later counts the calls that
// wait behind it. The last one always stays, so the job starts when the run ends.
func isReplaced(later int, periodEnded bool) bool {
	return later >= maxWaiting || (periodEnded && later > 0)
}

// awaitReplacement returns true when the call with a lease isReplaced, and false when ctx ends.
func awaitReplacement(
	ctx context.Context, c *client.Client, name string, own client.LeaseID, periodEnd time.Time,
) bool {
	// Before that, the holder may be about to start this period, and then no call has to give up.
	for pause := recordWithin; clock.Sleep(ctx, pause) == nil; pause = watchDelay {
		calls, err := c.Get(ctx, name+"/", client.WithPrefix())
		if err != nil {
			_ = clock.Sleep(ctx, recordWithin)
			continue
		}
		left := time.Until(periodEnd)
		if isReplaced(laterCalls(calls.Kvs, name, own), left <= 0) {
			return true
		}
		awaitCall(ctx, c, name, calls.Header.Revision, left)
	}
	return false
}

// laterCalls returns 0 for the holder of the lock, and if the call has no key.
func laterCalls(kvs []*client.KeyValue, name string, own client.LeaseID) (later int) {
	var created []int64
	var ownCreated int64
	for _, kv := range kvs {
		if lock, ok := keylayout.QueueOf(string(kv.Key), kv.Lease); !ok || lock != name {
			continue
		}
		created = append(created, kv.CreateRevision)
		if kv.Lease == int64(own) {
			ownCreated = kv.CreateRevision
		}
	}
	for _, revision := range created {
		if revision > ownCreated {
			later++
		}
	}
	if later >= len(created)-1 {
		return 0
	}
	return later
}

// awaitCall waits for a new key of the lock, or for the end of the period if that is still to come.
func awaitCall(ctx context.Context, c *client.Client, name string, rev int64, left time.Duration) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if left > 0 {
		defer time.AfterFunc(left, cancel).Stop()
	}
	<-c.Watch(ctx, name+"/", client.WithPrefix(), client.WithRev(rev+1), client.WithFilterDelete())
}
