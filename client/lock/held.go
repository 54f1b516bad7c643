package lock

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
)

// Held is a lock that this process has, or the leadership of package election.
type Held struct {
	s     *concurrency.Session
	token int64
	owner client.Cmp

	ctx    context.Context
	cancel context.CancelCauseFunc
	watch  sync.WaitGroup
	once   sync.Once
	err    error // of Release
}

// Hold returns a Held for a key of a session, with the create revision of the key and the
// comparison that holds while the key exists. Release ends the session.
func Hold(s *concurrency.Session, token int64, owner client.Cmp) *Held {
	h := &Held{s: s, token: token, owner: owner}
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	h.watch.Go(h.expire)
	h.watch.Go(func() {
		session.AwaitLoss(h.ctx, s, owner)
		h.cancel(ErrLost)
	})
	return h
}

// expire ends the context before the lease can end.
func (h *Held) expire() {
	for {
		left := time.Until(h.s.ValidUntil()) - h.s.TTL()/reserve
		if left <= 0 {
			h.cancel(ErrLost)
			return
		}
		timer := time.NewTimer(left)
		select {
		case <-timer.C: // there may have been renewals
		case <-h.ctx.Done():
			timer.Stop()
			return
		}
	}
}

// Context ends when the lock may be lost: before its lease expires, or after its key was deleted.
// context.Cause then returns ErrLost, and after Release it returns ErrReleased.
func (h *Held) Context() context.Context { return h.ctx }

// Token is a fencing token: it grows with every holder. Send it with requests to other systems, and
// let them refuse a smaller one than they have seen.
func (h *Held) Token() int64 { return h.token }

// Guarded returns a KV whose writes fail with client.ErrGuard once the lock is lost.
func (h *Held) Guarded() client.KV { return client.Guarded(h.s.Client().KV, h.owner) }

// Owner returns the comparison that holds while this process has the lock, for transactions.
func (h *Held) Owner() client.Cmp { return h.owner }

// Run calls f and then releases the lock: see Lock.Do.
func (h *Held) Run(ctx context.Context, f func(context.Context, *Held) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(h.ctx, func() { cancel(context.Cause(h.ctx)) })
	defer func() {
		stop()
		cancel(ErrReleased)
		_ = h.Release() // otherwise the end of the lease frees the lock
	}()
	err := f(ctx, h)
	if errors.Is(err, client.ErrGuard) && !h.owns() {
		h.cancel(ErrLost) // the server has noticed it first
	}
	if h.Lost() && (err == nil || errors.Is(err, context.Canceled) ||
		errors.Is(err, client.ErrGuard)) {
		return ErrLost
	}
	return err
}

// owns asks the server whether this process still has the lock.
func (h *Held) owns() bool {
	ctx, cancel := context.WithTimeout(h.s.Client().Ctx(), askWithin)
	defer cancel()
	resp, err := session.Check(ctx, h.s.Client(), h.owner)
	return err != nil || resp.Succeeded
}

// Lost reports whether the lock may have been lost before Release.
func (h *Held) Lost() bool { return errors.Is(context.Cause(h.ctx), ErrLost) }

// Release gives the lock back. It waits 5 s at most; then the end of the lease frees the lock. A
// second call returns the same error.
func (h *Held) Release() error {
	h.once.Do(func() {
		h.cancel(ErrReleased)
		h.watch.Wait()
		h.err = session.End(h.s)
	})
	return h.err
}
