package etcdctl

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
)

const (
	unlockLimit   = 5 * time.Second  // time for releasing a lock or leadership
	killGrace     = 10 * time.Second // time between SIGTERM and SIGKILL
	electTTL      = 60               // seconds
	defaultLocked = 10               // TTL in seconds of the session of a lock
)

func (a *app) lockCommand() *cobra.Command {
	var ttl int
	cmd := &cobra.Command{
		Use:   "lock <lockname> [exec-command arg1 arg2 ...]",
		Short: "Acquires a named lock",
		Long: `Acquires a named lock and holds it until it is interrupted, or while a command
runs. Flags of the command follow "--".

The command finds ETCD_LOCK_KEY, ETCD_LOCK_REV and ETCD_LOCK_CREATE_REV in its
environment; the last one grows with every owner and serves as a fencing token.
When the session is lost, the command and all processes that it has started get
SIGTERM, and SIGKILL after 10 seconds.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return badArgs("lock takes a lock name argument and an optional command to execute")
			}
			formats := kvFormats
			if len(args) > 1 {
				formats |= table // only the command prints
			}
			out, c, err := a.session(cmd, formats)
			if err != nil {
				return err
			}
			defer c.Close()
			return a.holdLock(cmd.Context(), c, out, ttl, args[0], args[1:])
		},
	}
	cmd.Flags().IntVar(&ttl, "ttl", defaultLocked, "timeout for session in seconds")
	return cmd
}

func (a *app) holdLock(
	ctx context.Context, c *client.Client, out *output, ttl int, name string, command []string,
) error {
	ctx, stop := a.interruptible(ctx)
	defer stop()
	s, err := concurrency.NewSession(c, concurrency.WithTTL(ttl), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	m := concurrency.NewMutex(s, name)
	defer giveBack(c, s) // revoking the lease deletes the key
	if err := m.Lock(ctx); err != nil {
		return lostOr(s, err, "session expired")
	}
	if len(command) > 0 {
		return a.runLocked(ctx, s, m, command)
	}
	resp, err := c.Get(ctx, m.Key())
	if err != nil {
		return err
	}
	if len(resp.Kvs) == 0 {
		return errors.New("lock lost on init")
	}
	if err := out.print(getView(resp, false, false)); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return nil
	case <-s.Done():
		if ctx.Err() != nil {
			return nil
		}
		return errors.New("session expired")
	}
}

// giveBack ends the session and revokes its lease, which deletes its key. It has a time limit of
// its own, because the command's context may have ended.
func giveBack(c *client.Client, s *concurrency.Session) {
	s.Orphan()
	ctx, cancel := context.WithTimeout(c.Ctx(), unlockLimit)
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

// runLocked runs a command while the lock is held, and returns its exit code.
func (a *app) runLocked(
	ctx context.Context, s *concurrency.Session, m *concurrency.Mutex, command []string,
) error {
	// The command ends after an interrupt, and also if the session is lost.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Ctx(), cancel)()

	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Stdout, c.Stderr = a.Stdout, a.Stderr
	c.WaitDelay = killGrace
	c.Env = append([]string{}, a.Environ...)
	for name, value := range map[string]string{
		"ETCD_LOCK_KEY":        m.Key(),
		"ETCD_LOCK_REV":        fmt.Sprint(m.Header().GetRevision()),
		"ETCD_LOCK_CREATE_REV": fmt.Sprint(m.Rev()),
	} {
		if !a.isSet(name) { // a variable that the user has set is kept
			c.Env = append(c.Env, name+"="+value)
		}
	}
	err := runGroup(c)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code := exit.ExitCode()
		if code < 0 {
			code = exitFailure // ended by a signal
		}
		return withCode(code, errors.New(strings.TrimSpace(exit.Error())))
	}
	return err
}

func (a *app) electCommand() *cobra.Command {
	var listen bool
	cmd := &cobra.Command{
		Use:   "elect <election-name> [proposal]",
		Short: "Observes and participates in leader election",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) != 1 && len(args) != 2:
				return badArgs("elect takes one election name argument and an optional proposal argument")
			case len(args) == 1 && !listen:
				return badArgs("no proposal argument but -l not set")
			case len(args) == 2 && listen:
				return badArgs("proposal given but -l is set")
			}
			out, c, err := a.session(cmd, kvFormats)
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, stop := a.interruptible(cmd.Context())
			defer stop()
			s, err := concurrency.NewSession(c, concurrency.WithTTL(electTTL),
				concurrency.WithContext(ctx))
			if err != nil {
				return err
			}
			defer giveBack(c, s)
			e := concurrency.NewElection(s, args[0])
			if listen {
				return observe(ctx, e, out)
			}
			return campaign(ctx, c, s, e, args[1], out)
		},
	}
	cmd.Flags().BoolVarP(&listen, "listen", "l", false, "observation mode")
	return cmd
}

func observe(ctx context.Context, e *concurrency.Election, out *output) error {
	for resp := range e.Observe(ctx) {
		if err := out.print(getView(resp, false, false)); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return errors.New("elect: observer lost")
}

func campaign(
	ctx context.Context, c *client.Client, s *concurrency.Session, e *concurrency.Election,
	proposal string, out *output,
) error {
	if err := e.Campaign(ctx, proposal); err != nil {
		return lostOr(s, err, "elect: session expired")
	}
	resp, err := c.Get(ctx, e.Key())
	if err != nil {
		return err
	}
	if err := out.print(getView(resp, false, false)); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		resignCtx, cancel := context.WithTimeout(c.Ctx(), unlockLimit)
		defer cancel()
		return e.Resign(resignCtx)
	case <-s.Done():
		if ctx.Err() != nil {
			return nil
		}
		return errors.New("elect: session expired")
	}
}
