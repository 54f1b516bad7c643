//go:build e2e && linux

package usecases

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// endsItsChildren is the usual way of a script to end a tunnel or a helper.
const endsItsChildren = "trap exit TERM\ntrap 'kill 0' EXIT\nsleep 3600 &\n"

func TestTheKillOfAScriptDoesNotHitCairn(t *testing.T) {
	s := sceneWithSettings(t)
	s.write("job", endsItsChildren+"sleep 0.2")
	s.write("server", endsItsChildren+`echo "up with $COLOR"; wait`)
	for name, start := range map[string]func(line string) *command{
		"cron": func(line string) *command { return s.shell(`exec "$0" ` + line) },
		"terminal": func(line string) *command {
			c, _ := s.inTerminal(line)
			return c
		},
	} {
		job := start("lock " + name + " --once-per " + century + " --ttl 3600 -- ./job")
		require.Zero(t, job.exitCode(), job.out)
		require.Contains(t, s.output("get", name+".last-run"), `"result":"ok"`, name)

		lock := start("lock plain --ttl 3600 -- ./job")
		require.Zero(t, lock.exitCode(), lock.out)

		s.output("put", name+"-config/color", "blue")
		run := start("run --env " + name + "-config --watch -- ./server")
		run.says("up with blue")
		s.output("put", name+"-config/color", "green")
		run.says("up with green")
		require.False(t, run.ended(), run.out)
	}
}

// A kill by name hits both processes of cairn. The next holder would run beside the children.
func TestAKillOfLockAndItsSupervisorLeavesNoProcess(t *testing.T) {
	s := sceneWithSettings(t)
	s.write("job", `exec 9>busy; flock 9; echo $PPID >parent; trap 'echo ready' USR1
		sleep 3600 >&- 2>&- & echo up; while :; do wait; done`)
	c := s.shell(`exec "$0" lock job --ttl 3600 -- ./job`)
	c.says("up")
	require.NoError(t, c.Process.Signal(syscall.SIGUSR1))
	c.says("ready") // the supervisor has finished the start
	c.harm("pause")
	require.NoError(t, syscall.Kill(s.number("parent"), syscall.SIGKILL))
	c.harm("SIGKILL")
	testtime.Until(t, "the end of all processes", func() bool { return !s.isBusy() })
}

func TestCommandsWrapEachOtherWithAPassword(t *testing.T) {
	s := sceneWithSettings(t)
	for _, line := range []string{"user add root:hunter2", "user grant-role root root",
		"auth enable"} {
		s.output(strings.Fields(line)...)
	}
	unprivileged := "" // root may read each process
	if os.Geteuid() == 0 {
		unprivileged = "setpriv --bounding-set=-all --inh-caps=-all "
	}
	s.write("spy", `pid=$$
		while env; [ "$pid" != "$TEST" ]; do
			cat /proc/$pid/environ /proc/$pid/cmdline
			pid=$(awk '/^PPid/ {print $2}' /proc/$pid/status)
		done; echo "searched with $COLOR"`)
	const run, watch, work = "run --env config", "run --env config --watch", "queue work NAME"
	const lock, job = "lock NAME", "lock NAME --once-per " + century
	for i, nest := range [][]string{{work, run}, {work, watch}, {run, work}, {watch, work},
		{lock, run}, {job, run}, {run, lock}, {run, job}, {watch, job},
		{work, lock + "-inner", run},
	} {
		name := fmt.Sprint("nest", i)
		line := strings.ReplaceAll(strings.Join(nest, " -- "+process.Binary+" "), "NAME", name)
		s.output("put", "config/color", name, "--user=root:hunter2")
		if strings.Contains(line, "queue") {
			s.output("queue", "add", name, "task", "--user=root:hunter2")
		}
		c := s.shell(fmt.Sprintf(`TEST=%d ETCDCTL_USER=root ETCDCTL_PASSWORD=hunter2 exec %s"$0" `+
			`%s -- ./spy`, os.Getpid(), unprivileged, line))
		c.says("searched with " + name)
		if nest[0] == work { // each task gets the newest settings
			s.output("put", "config/color", "newer", "--user=root:hunter2")
			s.output("queue", "add", name, "task", "--user=root:hunter2")
			c.says("searched with newer")
		}
		c.harm("SIGTERM")
		c.exitCode()
		require.NotRegexp(t, "hunter2|ETCDCTL_USER|LOGIN_IS_LENT", c.out.String(), line)
	}
}
