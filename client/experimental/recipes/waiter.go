package recipe

import (
	"context"
	"errors"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// cleanupTimeout is how long a call goes on after the end of its context, so that it leaves no key
// behind and loses no item.
const cleanupTimeout = 5 * time.Second

// waitWithKey creates a key below prefix that ends with the session, and calls turn to wait. It
// succeeds only if the key still exists after that: the others do not count a process without a
// key. After an error, it deletes the key.
func waitWithKey(
	caller context.Context, s *concurrency.Session, prefix string,
	turn func(ctx context.Context, mine *RemoteKV) error,
) (*RemoteKV, error) {
	ctx, cancel := context.WithCancel(caller)
	defer cancel()
	defer context.AfterFunc(s.Ctx(), cancel)()

	mine, err := createWaiter(ctx, s, prefix)
	if err != nil {
		return nil, waitError(caller, s, err)
	}
	if err = turn(ctx, mine); err == nil {
		err = confirm(ctx, mine)
	}
	if err != nil {
		err = waitError(caller, s, err)
		discard(s, mine.key)
		return nil, err
	}
	return mine, nil
}

// createWaiter is createUnique for a key of a session. After an error, there is no key.
func createWaiter(ctx context.Context, s *concurrency.Session, prefix string) (*RemoteKV, error) {
	for {
		key := uniqueKey(prefix)
		mine, err := create(ctx, s.Client(), key, "", s.Lease())
		if errors.Is(err, ErrKeyExists) {
			continue
		}
		if client.OutcomeUnknown(err) {
			discard(s, key)
		}
		return mine, err
	}
}

// exists returns the comparison that holds until the key is deleted.
func (rk *RemoteKV) exists() client.Cmp {
	return client.Compare(client.CreateRevision(rk.key), "=", rk.rev)
}

// confirm returns ErrSessionExpired if the key is gone, as concurrency.Mutex does.
func confirm(ctx context.Context, mine *RemoteKV) error {
	resp, err := session.Check(ctx, mine.c, mine.exists())
	if err == nil && !resp.Succeeded {
		return concurrency.ErrSessionExpired
	}
	return err
}

// waitError returns the reason for which a wait has failed with err.
func waitError(caller context.Context, s *concurrency.Session, err error) error {
	switch {
	case caller != s.Ctx() && caller.Err() != nil:
		return caller.Err()
	case errors.Is(context.Cause(s.Ctx()), concurrency.ErrSessionExpired):
		return concurrency.ErrSessionExpired
	}
	return err
}

// discard deletes a key of the session. The caller waits for cleanupTimeout at most, and the
// attempts go on after that: the key would block others for as long as the session lives.
func discard(s *concurrency.Session, key string) {
	c := s.Client()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		ctx, cancel := outlast(s.Ctx()) // then the key ends with its lease
		defer cancel()
		for {
			_, err := c.Txn(ctx).If(client.Compare(client.LeaseValue(key), "=", s.Lease())).
				Then(client.OpDelete(key)).Commit()
			if !session.Transient(c, err) || clock.Sleep(ctx, session.RetryPause) != nil {
				return
			}
		}
	}()
	select {
	case <-ended:
	case <-time.After(cleanupTimeout):
	}
}

// outlast returns a context that ends cleanupTimeout after ctx.
func outlast(ctx context.Context) (context.Context, context.CancelFunc) {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		_ = clock.Sleep(late, cleanupTimeout) // an error means that the caller is done
		cancel()
	})
	return late, func() {
		stop()
		cancel()
	}
}
