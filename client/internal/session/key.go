package session

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// RetryPause is the pause after an attempt that has failed.
const RetryPause = time.Second

// Transient reports whether it helps to try again with a new session.
func Transient(c *client.Client, err error) bool {
	return c.Ctx().Err() == nil && (errors.Is(err, concurrency.ErrSessionExpired) ||
		errors.Is(err, rpctypes.ErrLeaseNotFound) || errors.Is(err, rpctypes.ErrNoLeader) ||
		client.RateLimited(err) || client.OutcomeUnknown(err))
}

// Check evaluates a comparison linearizably. Without the get, the transaction would be
// serializable, and a member that lags would not find a new key.
func Check(ctx context.Context, c *client.Client, cmp client.Cmp) (*client.TxnResponse, error) {
	get := client.OpGet(string(cmp.KeyBytes()), client.WithCountOnly())
	return c.Txn(ctx).If(cmp).Then(get).Commit()
}

// AwaitLoss returns when a key is gone, or the session or ctx has ended. exists is a comparison of
// the key that holds until then.
func AwaitLoss(ctx context.Context, s *concurrency.Session, exists client.Cmp) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Ctx(), cancel)()
	for ctx.Err() == nil {
		switch gone, err := watchKey(ctx, s, exists); {
		case gone:
			return
		case errors.Is(err, rpctypes.ErrPermissionDenied):
			_ = clock.Sleep(ctx, s.TTL()) // the user may get the permission back
		case err != nil && !errors.Is(err, rpctypes.ErrCompacted):
			_ = clock.Sleep(ctx, RetryPause)
		}
	}
}

// watchKey ends after one TTL: a watch is silent if its member is frozen or cut off.
func watchKey(ctx context.Context, s *concurrency.Session, exists client.Cmp) (gone bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.TTL())
	defer cancel()
	resp, err := Check(ctx, s.Client(), exists)
	if err != nil || !resp.Succeeded {
		return err == nil, err
	}
	for change := range s.Client().Watch(ctx, string(exists.KeyBytes()), client.WithFilterPut(),
		client.WithRev(resp.Header.GetRevision()+1)) {
		if gone, err = len(change.Events) > 0, change.Err(); gone || err != nil {
			break
		}
	}
	if gone || ctx.Err() != nil {
		return gone, nil
	}
	return false, errors.Join(err, client.ErrWatcherClosed)
}
