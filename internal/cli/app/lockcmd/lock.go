// Package lockcmd has the commands lock and elect, both as etcdctl has them and with what cairn
// adds.
package lockcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

const (
	unlockLimit   = 5 * time.Second // time for releasing a lock or leadership
	electTTL      = 60              // seconds
	defaultLocked = 10              // TTL in seconds of the session of a lock

	handoverLimit = time.Second
	handoverPoll  = 50 * time.Millisecond
)

// Command returns the command lock.
func Command(a *frame.Session) *cobra.Command {
	var r lockRequest
	cmd := &cobra.Command{
		Use:   "lock <lockname> [exec-command arg1 arg2 ...]",
		Short: "Acquires a named lock",
		Long: `Acquires a named lock and holds it until it is interrupted, or while a command
runs. Flags of the command follow "--".

The command finds ETCD_LOCK_KEY, ETCD_LOCK_REV and ETCD_LOCK_CREATE_REV in its
environment; the last one grows with every owner and serves as a fencing token.
The lock is held until the command and its children have ended. The command
gets an interrupt, then its children get SIGTERM, and after 10 seconds all get
SIGKILL. If the lease cannot be renewed, they get SIGTERM and SIGKILL before it
expires. If the key is deleted, they get SIGKILL at once.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return frame.BadArgs("lock takes a lock name argument and an optional command to execute")
			}
			r.name, r.command = args[0], args[1:]
			if err := r.check(a, cmd); err != nil {
				return err
			}
			formats := frame.AllButTable
			if len(args) > 1 {
				formats |= frame.Table // only the command prints
			}
			out, c, err := a.OpenWithOutput(cmd, formats)
			if err != nil {
				return err
			}
			defer c.Close()
			r.signals = supervise.TakeSignals(a, a.Signals)
			defer r.signals.Release()
			r.signals.StopsOnly = asEtcd(a) || len(r.command) == 0
			ctx, stop := a.Interruptible(cmd.Context())
			defer stop()
			r.supervisor = &supervise.Supervisor{Stdout: a.Stdout, Stderr: a.Stderr,
				Signals: r.signals}
			defer r.supervisor.Close()
			if len(r.command) > 0 {
				r.supervisor.Start() // beside the requests for the lock
			}
			if r.schedule != nil {
				return lockOncePerPeriod(ctx, a, c, &r)
			}
			return holdLock(ctx, a, c, out, &r)
		},
	}
	cmd.Flags().IntVar(&r.ttl, "ttl", defaultLocked, "timeout for session in seconds")
	if !asEtcd(a) {
		r.addOwnFlags(cmd)
	}
	return cmd
}

// asEtcd reports whether the user has called the command by etcd's name.
func asEtcd(a *frame.Session) bool { return len(a.Short) == 0 }

// holding is a lock that this process has.
type holding struct {
	*lock.Held // ends with the session
	session    *concurrency.Session
	mutex      *concurrency.Mutex
}

func (h *holding) whyLost() error { return whyLost(h.session, h.mutex.Key()) }

// takeLock has the limits of lockRequest.acquire. After a success, the caller gives the session
// back. The renewals go on after an interrupt, until the command has ended.
func takeLock(
	ctx, reach context.Context, a *frame.Session, c *client.Client, r *lockRequest,
	giveUp time.Time,
) (*holding, error) {
	s, err := concurrency.NewSession(c, concurrency.WithTTL(r.ttl),
		concurrency.WithStartContext(reach))
	if err != nil {
		return nil, err
	}
	if r.onSession != nil {
		r.onSession(s.Lease())
	}
	m := concurrency.NewMutex(s, r.name)
	if err := r.acquire(ctx, reach, m, giveUp); err != nil {
		giveBack(c, s)
		return nil, lostOr(s, err, "session expired")
	}
	return &holding{lock.Hold(s, m.Rev(), m.IsOwner()), s, m}, nil
}

func holdLock(
	ctx context.Context, a *frame.Session, c *client.Client, out *frame.Output, r *lockRequest,
) error {
	reach, cancel := reachable(ctx, a, r)
	defer cancel()
	h, err := takeLock(ctx, reach, a, c, r, time.Now().Add(r.wait))
	if err != nil {
		return err
	}
	defer giveBack(c, h.session) // revoking the lease deletes the key
	if len(r.command) > 0 {
		return runLocked(ctx, a, h, r, nil)
	}
	resp, err := c.Get(ctx, h.mutex.Key())
	if err != nil {
		return err
	}
	if len(resp.Kvs) == 0 {
		return errors.New("lock lost on init")
	}
	if err := out.Print(frame.GetView(resp, false, false)); err != nil {
		return err
	}
	r.signals.TellReady("")
	select {
	case <-ctx.Done():
		return nil
	case <-h.Context().Done():
		return h.whyLost()
	}
}

// whileLeased returns the context for a last call. It ends before the lease can expire, because a
// script learns of the loss only from the exit.
func whileLeased(s *concurrency.Session) (context.Context, context.CancelFunc) {
	left := time.Until(s.ValidUntil()) - s.TTL()/10
	return context.WithTimeout(s.Client().Ctx(), min(left, unlockLimit))
}

// whyLost returns the error for a lock or a leadership that has ended.
func whyLost(s *concurrency.Session, key string) error {
	ctx, cancel := whileLeased(s)
	defer cancel()
	l, err := s.Client().TimeToLive(ctx, s.Lease(), client.WithAttachedKeys())
	if err == nil && l.TTL > 0 && len(l.Keys) == 0 {
		return fmt.Errorf("the key %q was deleted", key)
	}
	return errors.New("session expired")
}

// giveBack ends the session and revokes its lease, which deletes its key. It has a time limit of
// its own, because the command's context may have ended.
func giveBack(c *client.Client, s *concurrency.Session) {
	s.Orphan()
	ctx, cancel := whileLeased(s)
	defer cancel()
	_, _ = c.Revoke(ctx, s.Lease()) // if this fails, the lease expires
}

// lostOr returns err, or an error with the text lost if the session has ended.
func lostOr(s *concurrency.Session, err error, lost string) error {
	if errors.Is(err, concurrency.ErrSessionExpired) {
		return errors.New(lost)
	}
	return err
}

// awaitLeaseEnd gives the previous holder time to stop its work, in case somebody has deleted its
// key. It revokes its lease after that. Other clients may unlock and keep their lease.
func awaitLeaseEnd(ctx context.Context, c *client.Client, id client.LeaseID) {
	ctx, cancel := context.WithTimeout(ctx, handoverLimit)
	defer cancel()
	for id != client.NoLease && ctx.Err() == nil {
		if l, err := c.TimeToLive(ctx, id); err == nil && l.TTL < 0 {
			return
		}
		_ = clock.Sleep(ctx, handoverPoll)
	}
}
