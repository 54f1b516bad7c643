//go:build e2e && linux

package usecases

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// unitWrappers are the lines before the program. "alone" is the judge: it shows that each way is
// what systemd does without cairn.
var unitWrappers = map[string]string{
	"alone": "",
	"once":  "run --env config",
	"watch": "run --env config --watch --stop-timeout 1h",
	"service": "run --env config --watch --service NAME --addr ADDR --shutdown-delay 0s " +
		"--stop-timeout 1h",
	"lock":   "lock NAME --ttl 3600 --stop-timeout 1h",
	"worker": "queue work NAME --ttl 3600 --attempts 1 --stop-timeout 1h",
	"nested": "run --env config --watch --stop-timeout 1h -- CAIRN lock NAME --ttl 3600",
}

// watchdog is long enough for a busy machine.
const watchdog = 8 * time.Second

var (
	notifies   = []string{"Type=notify"}
	watched    = []string{"Type=notify", fmt.Sprint("WatchdogSec=", watchdog.Seconds())}
	limited    = []string{"MemoryMax=100M", "MemorySwapMax=0", "OOMPolicy=stop"}
	servers    = []string{"alone", "once", "watch", "service", "lock", "nested"}
	supervised = []string{"watch", "service", "lock", "worker", "nested"}
	everyUnit  = append([]string{"worker"}, servers...)
)

func outlastWatchdog() {
	time.Sleep(watchdog + 2*time.Second) // real time: it gives a wrong signal the time to arrive
}

// unitWays are those of systemd.service(5), systemd.kill(5), systemd.exec(5) and sd_notify(3).
var unitWays = []struct {
	name     string
	wrappers []string
	check    func(*unit)
}{
	{"the unit is ready when the program says it", servers, func(u *unit) {
		u.start("await start\nnotify STATUS=serving\nnotify READY=1\nping end", watched...)
		u.logs("waits for start")
		outlastWatchdog()
		require.Equal(u.t, "activating", u.show("ActiveState"))
		u.touch("start")
		u.becomes("active")
		require.Equal(u.t, "serving", u.show("StatusText"))
		outlastWatchdog()
		u.becomes("active")
		u.control("stop", "--no-block")
		u.endsWith("success")
	}},
	{"a slow stop and a slow start outlast the watchdog", []string{"alone", "watch", "service"},
		checkSlowRestart},
	{"a standby is ready, and takes over", []string{"lock", "nested"}, checkStandby},
	{"an idle worker is ready", []string{"worker"}, func(u *unit) {
		u.start("await end", watched...)
		u.becomes("active")
		outlastWatchdog()
		u.control("stop", "--no-block")
		u.endsWith("success")
	}},
	{"a lock in a script does not speak for the unit", []string{"alone", "watch"}, checkScriptLock},

	{"the watchdog ends a hang", everyUnit, hang("", watched...)},
	{"the same with KillMode=control-group", everyUnit,
		hang("", append([]string{"KillMode=control-group"}, watched...)...)},
	{"the same with Type=simple", everyUnit, hang("notify WATCHDOG=1\n", watched[1])},
	{"the same if the program then exits with 0", everyUnit, hang("exit-at SIGABRT\n", watched...)},
	{"the same with WatchdogSignal", everyUnit,
		hang("", append([]string{"WatchdogSignal=SIGTERM"}, watched...)...)},
	{"the same with WATCHDOG_USEC", everyUnit,
		hang("notify READY=1\nnotify WATCHDOG_USEC=1000000\n", notifies...)},
	{"the same with WATCHDOG=trigger", everyUnit,
		hang("notify READY=1\nnotify WATCHDOG=trigger\n", notifies...)},

	{"a stop is no failure", everyUnit, stop("KillMode=mixed")},
	{"a stop of the whole cgroup is no failure", everyUnit, stop("KillMode=control-group")},
	{"a kill in a stop is a failure", supervised, func(u *unit) {
		u.addTask()
		u.start("ignore SIGTERM\nshell systemctl --user stop --no-block " + u.name +
			"\nkill SIGKILL")
		u.hasCrashed("killed")
	}},
	{"the program uses all memory", everyUnit, eatMemory("eat")},
	{"its child uses all memory", everyUnit,
		eatMemory(`shell python3 -c 'b"x" * (1 << 30)'` + "\nawait end")},

	{"a setting that hangs halts its rollout", []string{"service"},
		halt("await never", "watchdog", watched...)},
	{"a setting that uses all memory halts its rollout", []string{"service"}, func(u *unit) {
		u.needsMemoryLimit()
		halt("eat", "oom-kill", slices.Concat(notifies, limited)...)(u)
	}},

	{"SIGPIPE is ignored", everyUnit, func(u *unit) {
		u.addTask()
		u.startLine(`sh -c 'kill -PIPE $$$$; echo alive'`)
		u.logs("alive")
	}},
}

func TestUnitsBehaveAsTheyDoAlone(t *testing.T) {
	t.Parallel()
	d := bootSystemd(newScene(t, noMishap))
	for _, way := range unitWays {
		t.Run(way.name, func(t *testing.T) {
			t.Parallel()
			var units sync.WaitGroup // they mostly wait, so -parallel shall not limit them
			for _, wrapper := range way.wrappers {
				units.Go(func() {
					t.Run(wrapper, func(t *testing.T) { way.check(d.newUnit(t, wrapper)) })
				})
			}
			units.Wait()
		})
	}
}

func (u *unit) addTask() {
	if u.wrapper == "worker" {
		u.output("queue", "add", u.name, "task")
	}
}

// hasCrashed checks that cairn has taken the end for a failure, and not for a stop.
func (u *unit) hasCrashed(cause string) {
	u.t.Helper()
	if slices.Contains(supervised, u.wrapper) {
		u.logs(cause)
	}
	if u.wrapper == "worker" {
		u.logs("is set aside after 1 attempt")
	}
}

func hang(plan string, settings ...string) func(*unit) {
	return func(u *unit) {
		u.addTask()
		u.start(plan+"notify READY=1\nawait never", settings...)
		u.endsWith("watchdog")
		u.hasCrashed("has not answered the watchdog")
		require.LessOrEqual(u.t, strings.Count(u.file("log"), "waits for never"), 1, "a new start")
	}
}

func stop(killMode string) func(*unit) {
	return func(u *unit) {
		u.addTask()
		u.start("notify READY=1\nping end", append([]string{killMode}, watched...)...)
		u.logs("waits for end")
		u.control("stop", "--no-block")
		u.touch("end") // a worker lets its task finish
		u.endsWith("success")
		require.NotRegexp(u.t, "has ended|has failed|set aside", u.file("log"))
	}
}

func eatMemory(plan string) func(*unit) {
	return func(u *unit) {
		u.needsMemoryLimit()
		u.addTask()
		u.start(plan, limited...)
		u.endsWith("oom-kill")
		u.hasCrashed("for its memory")
	}
}

func (u *unit) needsMemoryLimit() {
	if !u.systemd.hasMemory {
		u.t.Skip("the controller for memory is not in version 2 of this machine's cgroups")
	}
}

// halt checks that the next process of the unit knows of the failure.
func halt(badStep, result string, settings ...string) func(*unit) {
	return func(u *unit) {
		u.start("notify READY=1\ngreen: "+badStep+"\nlisten\nping end", settings...)
		u.logs("blue waits for end")
		u.output("services", u.name, "--wait")
		u.output("put", u.name+"-config/color", "green")
		u.endsWith(result)
		require.Contains(u.t, u.fails(1, "services", u.name, "--wait"), "halted")
		u.control("start", "--no-block")
		u.logsTimes("blue waits for end", 2)
	}
}

func checkSlowRestart(u *unit) {
	u.start("await start\nnotify READY=1\nping never\nawait end", watched...)
	u.touch("start")
	u.logs("waits for never")
	if u.wrapper == "alone" {
		u.control("restart", "--no-block")
	} else {
		u.output("put", u.name+"-config/color", "green")
	}
	u.logs("waits for end")
	outlastWatchdog()
	u.touch("end")
	u.logsTimes("waits for start", 2)
	outlastWatchdog()
	u.touch("start")
	u.logsTimes("waits for never", 2)
	u.becomes("active")
	require.Equal(u.t, "success", u.show("Result"))
	require.NotContains(u.t, u.file("log"), "abort")
}

func checkStandby(u *unit) {
	holder := u.bystander("lock", u.name, "--ttl", "3600")
	holder.says(u.name)
	u.start("await start\nnotify READY=1\nawait never", watched...)
	u.becomes("active")
	require.Equal(u.t, "Waiting for the lock "+u.name, u.show("StatusText"))
	outlastWatchdog()
	holder.harm("SIGTERM")
	u.logs("waits for start")
	outlastWatchdog()
	u.becomes("active")
	require.Empty(u.t, u.show("StatusText"))
	u.touch("start")
	u.endsWith("watchdog")
}

func checkScriptLock(u *unit) {
	u.bystander("lock", u.name, "--ttl", "3600").says(u.name)
	u.start("shell "+process.Binary+" lock "+u.name+" --wait 1s -- true\nawait never",
		"Type=notify", "NotifyAccess=all")
	u.logs("waits for never")
	require.Equal(u.t, "activating", u.show("ActiveState"))
}
