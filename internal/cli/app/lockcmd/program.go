package lockcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// etcdCodeOfSignal is the exit code of etcd's "lock" if a signal has ended its command.
const etcdCodeOfSignal = 255

// recorder notes the start of a command, and returns the function that notes its end. err is the
// error of "lock".
type recorder func(context.Context, *holding) (end func(r supervise.Result, err error), _ error)

// runLocked runs a command while the lock is held, and returns its exit code. begin may be nil.
func runLocked(
	ctx context.Context, a *frame.Session, h *holding, r *lockRequest, begin recorder,
) error {
	awaitLeaseEnd(ctx, h.session.Client(), h.mutex.AwaitedLease())
	var end func(supervise.Result, error)
	err := ctx.Err()
	if err == nil && begin != nil {
		end, err = begin(ctx, h)
	}
	switch {
	case ctx.Err() == nil && h.Lost():
		return h.whyLost()
	case err != nil:
		return err
	}

	c := supervise.Command{Args: r.command, Env: environOf(a, h), Stdin: a.Stdin,
		PassesInput: !asEtcd(a), Stdout: a.Stdout, Stderr: a.Stderr, Signals: r.signals,
		Stop: ctx.Done(), StopTimeout: r.stopTimeout, Lease: h.session, Lost: h.Context().Done(),
		Supervisor: r.supervisor,
		// A job's own "kill 0" must not make its result "stopped". No scheduler has a /dev/tty.
		Shielded: begin != nil}
	started := time.Now()
	result := c.Run()
	lost := result.Expired || h.Lost()
	if end != nil {
		result = r.signals.SettleSoon(result, started)
	}
	switch code := exitCode(result, lost, asEtcd(a)); {
	case lost:
		err = frame.WithCode(code, h.whyLost())
	case code != 0:
		err = frame.WithCode(code, errors.New(result.Failure))
	}
	if end != nil {
		end(result, err)
	}
	return err
}

func exitCode(r supervise.Result, lockLost, asEtcd bool) int {
	switch {
	case lockLost && (r.Signal != 0 || r.Code == 0):
		return frame.ExitFailure // the signal was the supervisor's
	case asEtcd && r.NotStarted:
		return frame.ExitFailure
	case asEtcd && r.Signal != 0:
		return etcdCodeOfSignal
	}
	return r.Code
}

// environOf keeps the variables of an outer lock only for etcd's command.
func environOf(a *frame.Session, h *holding) []string {
	environ := append([]string{}, a.Environ...)
	for name, value := range map[string]string{
		"ETCD_LOCK_KEY":        h.mutex.Key(),
		"ETCD_LOCK_REV":        fmt.Sprint(h.mutex.Header().GetRevision()),
		"ETCD_LOCK_CREATE_REV": fmt.Sprint(h.mutex.Rev()),
	} {
		if !asEtcd(a) || !a.HasEnv(name) {
			environ = append(environ, name+"="+value)
		}
	}
	return environ
}
