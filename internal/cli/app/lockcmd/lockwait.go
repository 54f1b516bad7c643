package lockcmd

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
)

// exitLockBusy is EX_TEMPFAIL of sysexits.h. Few commands have this code of their own.
const exitLockBusy = 75

// lockRequest is what the user asks of "lock".
type lockRequest struct {
	name     string
	command  []string
	ttl      int
	noWait   bool
	wait     time.Duration // 0 for no limit
	oncePer  string
	schedule *jobrecord.Schedule // of --once-per; nil without it
	// onSession, if set, gets the lease with which the request waits for the lock.
	onSession func(client.LeaseID)

	stopTimeout time.Duration
	signals     *supervise.Signals
	supervisor  *supervise.Supervisor
}

const ownLockHelp = `

With --once-per, the command starts at most once in each period. Give the five fields
of its crontab line: a period then reaches from one scheduled time to the next, in the
zone of CRON_TZ or of the system. Or give a duration. The other callers say who has
started the command, and exit with 0. "cairn locks" shows the last run. It is stored
in the key <lockname>.last-run.`

// addOwnFlags adds what "cairn lock" has, and etcdctl lacks.
func (r *lockRequest) addOwnFlags(cmd *cobra.Command) {
	cmd.Long += ownLockHelp
	cmd.Example = "  cairn lock deploy --wait 30s -- ./deploy.sh\n" +
		"  cairn lock cron/report --once-per '0 3 * * *' -- ./report.sh"
	flags := cmd.Flags()
	flags.BoolVar(&r.noWait, "no-wait", false, "exit with 75 if somebody else has the lock")
	flags.DurationVar(&r.wait, "wait", 0, "exit with 75 if the lock is not free within this time")
	supervise.AddStopTimeout(flags, &r.stopTimeout, "kill the command if it has not ended this long "+
		"after its stop signal")
	flags.StringVar(&r.oncePer, "once-per", "", "start the command at most once in each `period`: "+
		"the fields of a crontab line, or a duration such as 1h or 24h")
}

func (r *lockRequest) check(a *frame.Session, cmd *cobra.Command) error {
	hasWait, hasPeriod := cmd.Flags().Changed("wait"), cmd.Flags().Changed("once-per")
	switch {
	case hasWait && r.noWait:
		return frame.BadArgs("give either --wait or --no-wait")
	case r.wait < 0:
		return frame.BadArgs("--wait is negative: give a time such as 30s")
	case hasPeriod && len(r.command) == 0:
		return frame.BadArgs("--once-per needs a command behind --")
	}
	r.noWait = r.noWait || (hasWait && r.wait == 0)
	if !hasPeriod {
		return nil
	}
	zone, err := cronZone(a.Env("CRON_TZ"), "/etc/localtime")
	if err != nil {
		return frame.BadArgs("%v", err)
	}
	schedule, err := jobrecord.ParseSchedule(r.oncePer, zone)
	if err != nil {
		return frame.BadArgs("--once-per %q: %v", r.oncePer, err)
	}
	r.schedule = &schedule
	return nil
}

func (r *lockRequest) limitsWait() bool { return r.noWait || r.wait > 0 }

// reachable limits the time for reaching a server, if the user does not wait for ever.
func reachable(
	ctx context.Context, a *frame.Session, r *lockRequest,
) (context.Context, context.CancelFunc) {
	if !r.limitsWait() {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, max(r.wait, a.Timeout()))
}

// acquire gets the lock, or gives up at a time. The first attempt has the limit of reach instead.
// So a short wait gets a free lock, and exit code 75 means that a server has shown another holder.
func (r *lockRequest) acquire(
	ctx, reach context.Context, m *concurrency.Mutex, giveUp time.Time,
) error {
	if !r.limitsWait() && !r.signals.HasUnit() {
		return m.Lock(ctx)
	}
	if err := m.TryLock(reach); !errors.Is(err, concurrency.ErrLocked) {
		return err
	}
	// A standby has started. With a free lock, only the command can say that.
	standby := "Waiting for the lock " + words.Shown(r.name)
	if !r.limitsWait() {
		r.signals.TellReady(standby)
		return m.Lock(ctx)
	}
	if time.Now().Before(giveUp) {
		r.signals.TellReady(standby)
		waiting, cancel := context.WithDeadline(ctx, giveUp)
		defer cancel()
		if err := m.Lock(waiting); err == nil || waiting.Err() == nil || ctx.Err() != nil {
			return err
		}
	}
	return frame.Fail(exitLockBusy, "somebody else has the lock %s", words.Shown(r.name))
}
