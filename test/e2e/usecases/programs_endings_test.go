//go:build e2e && linux

package usecases

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// shellCode returns what $? would be.
func (c *command) shellCode() int {
	if code := c.exitCode(); code >= 0 {
		return code
	}
	return 128 + int(c.ProcessState.Sys().(syscall.WaitStatus).Signal())
}

// write creates a file that can be run. No process of this test has had it open.
func (s *scene) write(name, text string) {
	cmd := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, filepath.Join(s.dir, name))
	cmd.Stdin = strings.NewReader(text)
	require.NoError(s.t, cmd.Run())
}

func (s *scene) number(file string) int {
	n, err := strconv.Atoi(strings.TrimSpace(s.file(file)))
	require.NoError(s.t, err)
	return n
}

func (s *scene) isBusy() bool {
	return exec.Command("flock", "-n", filepath.Join(s.dir, "busy"), "true").Run() != nil
}

// shell starts a script that has cairn in $0.
func (s *scene) shell(script string) *command {
	cmd := exec.Command("sh", "-c", script, process.Binary)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), "ETCDCTL_ENDPOINTS="+s.member.Client,
		"XDG_STATE_HOME="+s.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // without the terminal of the test
	return startJob(s.t, cmd)
}

func sceneWithSettings(t *testing.T) *scene {
	t.Parallel()
	s := newScene(t, noMishap)
	s.output("put", "config/color", "blue")
	return s
}

func childrenOf(pid int) (children []string) {
	files, _ := filepath.Glob("/proc/[0-9]*/status") // the pattern is valid
	for _, file := range files {
		status, _ := os.ReadFile(file) // the process may have ended
		if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", pid)) {
			children = append(children, filepath.Dir(file))
		}
	}
	return children
}

func TestAKillIsNoSuccess(t *testing.T) {
	s := sceneWithSettings(t)
	for _, line := range []string{"run --env config --watch", "lock job"} {
		for script, want := range map[string]string{
			`trap "" TERM; echo up; sleep 3600`:                              "it was killed, because it",
			`trap "exit 0" TERM; (trap "" TERM; echo up; sleep 3600) & wait`: "killed, because",
		} {
			c := s.shell(`exec "$0" ` + line + ` --stop-timeout 300ms -- sh -c '` + script + `'`)
			c.says("up")
			c.harm("SIGTERM")
			require.Equal(t, 137, c.exitCode(), c.out)
			require.Contains(t, c.out.String(), want)
			require.Contains(t, c.out.String(), "did not stop within 300ms (--stop-timeout)")
		}
	}
}

// systemd takes an end by SIGTERM for a clean stop, and the exit code 143 for a failure.
func TestRunEndsByTheSignalThatHasEndedItsProgram(t *testing.T) {
	s := sceneWithSettings(t)
	c := s.shell(`exec "$0" run --env config --watch -- sh -c 'echo up; exec sleep 3600'`)
	c.says("up")
	require.Len(t, childrenOf(c.Process.Pid), 1)
	require.Empty(t, childrenOf(mustPid(t, childrenOf(c.Process.Pid)[0])), "it needs no supervisor")
	c.harm("SIGTERM")
	c.exitCode()
	require.Equal(t, "signal: terminated", c.ProcessState.String())
}

func mustPid(t *testing.T, procDir string) int {
	pid, err := strconv.Atoi(filepath.Base(procDir))
	require.NoError(t, err)
	return pid
}

func TestAKillOfRunLeavesNoChildOfTheProgram(t *testing.T) {
	s := sceneWithSettings(t)
	c := s.shell(`exec "$0" run --env config --watch -- sh -c \
		'exec 9>busy; flock 9; (trap "" TERM; echo up; exec sleep 3600 >&- 2>&-) & wait'`)
	c.says("up")
	c.harm("SIGKILL")
	testtime.Until(t, "the end of all processes", func() bool { return !s.isBusy() })
}

func TestAHangupStopsAProgramOnlyWithoutNohup(t *testing.T) {
	s := sceneWithSettings(t)
	for _, line := range []string{"run --env config --watch", "lock job"} {
		start := func(nohup, script string) (*command, *os.File) {
			// The test itself may run under nohup.
			cmd := exec.Command("env", "--default-signal=HUP", "sh", "-c",
				nohup+`exec "$0" `+line+` --stop-timeout 2s -- `+script, process.Binary)
			keyboard, tty := openTerminal(t)
			cmd.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+s.member.Client,
				"XDG_STATE_HOME="+s.dir)
			cmd.Stdin, cmd.SysProcAttr = tty, &syscall.SysProcAttr{Setsid: true, Setctty: true}
			c := startJob(t, cmd)
			c.says("up")
			return c, keyboard
		}
		c, keyboard := start("",
			`sh -c 'trap "echo reloaded" HUP; echo up; while :; do sleep 0.1; done'`)
		require.NoError(t, c.Process.Signal(syscall.SIGHUP))
		c.says("reloaded")
		require.NoError(t, keyboard.Close())
		require.NotZero(t, c.shellCode(), c.out)

		c, keyboard = start(`trap "" HUP; `, `python3 -uc 'if True:
			import signal, sys
			print(signal.signal(signal.SIGHUP, lambda *_: sys.exit(7)) == signal.SIG_IGN, "up")
			while True: signal.sigtimedwait([], 0.1)'`)
		require.NoError(t, keyboard.Close())
		require.Equal(t, 7, c.exitCode(), c.out)
		c.says("True up")
	}
}

func TestAProgramThatCannotStartUsesNothingUp(t *testing.T) {
	s := sceneWithSettings(t)
	s.output("queue", "add", "mails", "first")
	const earlier = `{"version":1,"machine":"a","started":"1001-01-01T00:00:00Z","holder":"job/1"}`
	s.output("put", "job.last-run", earlier)
	for _, c := range []struct {
		text string
		says string
		code int
	}{
		{"#!/bin/sh\r\necho ran\r\n", "line ends of Windows", 126},
		{"#!/usr/bin/missing\n", `interpreter "/usr/bin/missing"`, 127},
		{"#!/usr/bin/env missing\n", `interpreter "missing"`, 127},
		{"\x7fELF\x00\x00", "no program for this system", 126}, // only execve finds this
	} {
		s.write("program", c.text)
		for _, line := range []string{"run --env config", "run --env config --watch", "lock plain",
			"lock job --once-per " + century, "lock new --once-per " + century,
			"queue work mails --attempts 1"} {
			require.Contains(t, s.fails(c.code, strings.Fields(line+" -- ./program")...), c.says)
		}
		s.fails(1, "ctl", "lock", "plain", "--", "./program")
	}
	require.Regexp(t, `waiting +0 .* first`, s.output("queue", "list", "mails"))
	require.Equal(t, earlier, string(get(t, s.admin, "job.last-run").Kvs[0].Value))

	s.write("program", "echo ran $1\n")
	for _, line := range []string{"run --env config", "run --env config --watch",
		"lock job --once-per " + century, "lock new --once-per " + century} {
		require.Equal(t, "ran \xff\n", s.output(strings.Fields(line+" -- ./program \xff")...))
	}
}

func TestAStoppedWorkerLetsItsTaskFinish(t *testing.T) {
	s := sceneWithSettings(t)
	s.output("queue", "add", "mails", "first")
	s.output("queue", "add", "mails", "second")
	work := func(timeout string) *command {
		c := s.bystander("queue", "work", "mails", "--attempts", "1", "--ttl", bystanderSeconds,
			"--stop-timeout", timeout, "--", "sh", "-c", `trap 'exit 0' TERM; `+busyScript)
		c.says("begun")
		c.signalGroup(syscall.SIGTERM)
		return c
	}
	late := work("100ms")
	require.Zero(t, late.exitCode(), late.out)
	late.says("goes back to the queue")
	require.Regexp(t, `waiting +0 .* first`, s.output("queue", "list", "mails"))

	inTime := work("1h")
	inTime.says("The worker stops after task")
	s.touch("finish")
	require.Zero(t, inTime.exitCode(), inTime.out)
	require.Regexp(t, `TASK\n\d+ +waiting +0 .* second\n1 task`, s.output("queue", "list", "mails"))
}

// By default, systemd signals each process of a unit.
func TestASignalToAllProcessesFinishesNothing(t *testing.T) {
	s := sceneWithSettings(t)
	for i, order := range [][3]int{{0, 1, 2}, {1, 2, 0}, {2, 1, 0}, {2, 0, 1}} {
		name := fmt.Sprint("job", i)
		s.output("queue", "add", name, "task")
		for _, line := range [][]string{{"queue", "work", name}, onceLine("cron/" + name)} {
			// The program takes its time to clean up, and then exits with 0.
			c := s.bystander(append(line, "--ttl", bystanderSeconds, "--stop-timeout", "1h", "--",
				"sh", "-c", `trap 'until [ -e finish ]; do sleep 0.1; done; rm finish; exit 0' TERM
				echo $PPID >parent; echo $$ >pid; echo up; while :; do sleep 0.1; done`)...)
			c.says("up")
			for _, n := range order {
				pid := []int{c.Process.Pid, s.number("parent"), s.number("pid")}[n]
				require.NoError(t, syscall.Kill(pid, syscall.SIGTERM))
			}
			time.Sleep(300 * time.Millisecond) // real time: only the supervisor can tell after it
			s.touch("finish")
			require.Zero(t, c.exitCode(), c.out)
		}
		require.Regexp(t, `waiting +0 .* task`, s.output("queue", "list", name))
		require.Regexp(t, `(?m) stopped$`, s.output("locks", "cron/"+name))
	}
}

func TestAWorkerKeepsNoZombies(t *testing.T) {
	s := sceneWithSettings(t)
	for range 3 {
		s.output("queue", "add", "mails", "task")
	}
	worker := s.bystander("queue", "work", "mails", "--", "sh", "-c",
		`setsid sh -c 'until [ -e finish ]; do sleep 0.1; done' >/dev/null 2>&1 &`)
	testtime.Until(t, "an empty queue", func() bool {
		return strings.Contains(s.output("queue", "list", "mails"), "has no tasks")
	})
	require.Len(t, childrenOf(worker.Process.Pid), 3, "the daemons live on")
	s.touch("finish")
	testtime.Until(t, "no children", func() bool { return childrenOf(worker.Process.Pid) == nil })
}

func TestSettingsDoNotActOnCairn(t *testing.T) {
	s := sceneWithSettings(t)
	c := s.shell(`ulimit -s 8192; LISTEN_PID=$$ exec "$0" run --env config --watch \
		--allow GODEBUG -- sh -c 'echo "[$GODEBUG] own ID: $((LISTEN_PID == $$))"; exec sleep 3600'`)
	c.says("[] own ID: 1")
	s.output("put", "config/godebug", "tlsrsakex=1")
	c.says("[tlsrsakex=1] own ID: 1")

	// The refusal comes with the last value. Until then, a key with a zero byte holds them back.
	ctx := testtime.Context(t)
	_, err := s.admin.Put(ctx, "config/a", "\x00")
	require.NoError(t, err)
	for i := range 40 {
		_, err = s.admin.Put(ctx, fmt.Sprint("config/large", i), strings.Repeat("x", 100_000))
		require.NoError(t, err)
	}
	s.output("del", "config/a")
	c.says("all variables together are larger")
	require.Equal(t, 2, strings.Count(c.out.String(), "own ID"), c.out)
	require.False(t, c.ended())
}

func TestTheProgramGetsNoCredentials(t *testing.T) {
	s := sceneWithSettings(t)
	s.output("queue", "add", "mails", "task")
	for _, line := range []string{"user add root:hunter2", "user grant-role root root",
		"auth enable"} {
		s.output(strings.Fields(line)...)
	}
	// Root may read each process.
	unprivileged := ""
	if os.Geteuid() == 0 {
		unprivileged = "setpriv --bounding-set=-all --inh-caps=-all "
	}
	s.write("spy", `pid=$$
		while env; [ "$pid" != "$TEST" ]; do
			cat /proc/$pid/environ /proc/$pid/cmdline; pid=$(awk '/^PPid/ {print $2}' /proc/$pid/status)
		done; echo searched`)
	for _, login := range []string{"USER=root:hunter2", "USER=root ETCDCTL_PASSWORD=hunter2"} {
		for _, line := range []string{"run --env config", "run --env config --watch",
			"queue work mails"} {
			s.output("queue", "add", "mails", "task", "--user=root:hunter2")
			c := s.shell(fmt.Sprintf(`TEST=%d ETCDCTL_%s exec %s"$0" %s -- ./spy`, os.Getpid(),
				login, unprivileged, line))
			c.says("searched")
			c.harm("SIGTERM")
			c.exitCode()
			require.NotRegexp(t, "hunter2|ETCDCTL_USER", c.out.String(), line)
		}
	}
}

func TestNotificationsComeFromTheMainProcess(t *testing.T) {
	s := sceneWithSettings(t)
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(s.dir, "n")})
	require.NoError(t, err)
	defer func() { _ = manager.Close() }()
	s.shell(`NOTIFY_SOCKET=$PWD/n exec "$0" run --env config --watch -- python3 -c 'if True:
		import os, signal, socket
		to = os.environ["NOTIFY_SOCKET"].replace("@", "\0")
		for text in b"STOPPING=1", b"MAINPID=1\nREADY=1":
			socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(text, to)
		signal.pause()'`)
	require.NoError(t, manager.SetReadDeadline(time.Now().Add(testtime.Patience)))
	message := make([]byte, 100)
	n, err := manager.Read(message)
	require.NoError(t, err)
	require.Equal(t, "READY=1", string(message[:n]))
}

func (s *scene) writeConfdir(reload string) {
	for _, dir := range []string{"conf.d", "templates"} {
		require.NoError(s.t, os.Mkdir(filepath.Join(s.dir, dir), 0o700))
	}
	s.write("conf.d/a.toml", fmt.Sprintf("[template]\nsrc = 'a'\ndest = '%s/out'\n"+
		"keys = ['config']\nreload_cmd = '%s'\n", s.dir, reload))
	s.write("templates/a", "text")
}

func (s *scene) startRender(reload string) *command {
	s.writeConfdir(reload)
	return s.shell(`exec "$0" render --confdir . --watch`)
}

func TestASecondSignalEndsRenderDuringAReload(t *testing.T) {
	s := sceneWithSettings(t)
	c := s.startRender("echo yes >begun; while [ -e begun ]; do sleep 0.1; done")
	testtime.Until(t, "the reload", func() bool { return s.file("begun") != "" })
	testtime.Until(t, "the end of render", func() bool {
		c.harm("SIGTERM")
		return c.ended()
	})
	require.Equal(t, 143, c.shellCode(), c.out)
}

func TestAServerOfAReloadOutlivesRender(t *testing.T) {
	s := sceneWithSettings(t)
	s.write("server", "until [ -e finish ]; do sleep 0.1; done; seq 100000 && touch alive")
	c := s.startRender("./server &")
	c.says("Reloaded")
	require.NoError(t, c.Process.Signal(syscall.SIGHUP))
	s.output("get", "config/color") // it gives the signal some time
	require.False(t, c.ended(), c.out)
	c.harm("SIGTERM")
	require.Zero(t, c.exitCode(), c.out)
	s.touch("finish")
	testtime.Until(t, "the output of the server", func() bool {
		_, err := os.Stat(filepath.Join(s.dir, "alive"))
		return err == nil
	})
}
