//go:build e2e && linux

package usecases

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// inTerminal starts cairn in the foreground of a new terminal.
func (s *scene) inTerminal(line string) (_ *command, keyboard *os.File) {
	return s.withTerminal(exec.Command(process.Binary, strings.Fields(line)...))
}

func (s *scene) withTerminal(cmd *exec.Cmd) (_ *command, keyboard *os.File) {
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), "ETCDCTL_ENDPOINTS="+s.member.Client,
		"XDG_STATE_HOME="+s.dir)
	keyboard, cmd.Stdin = openTerminal(s.t)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	return startJob(s.t, cmd), keyboard
}

// The worker has to stop the process that is left. That must not excuse the task, which would then
// come back at once and for ever.
func TestACrashThatLeavesAProcessUsesAnAttempt(t *testing.T) {
	s := sceneWithSettings(t)
	s.output("queue", "add", "mails", "poison")
	worker := s.bystander("queue", "work", "mails", "--attempts", "1", "--ttl", bystanderSeconds,
		"--", "sh", "-c", `sleep 3600 & kill -KILL $$`)
	worker.says("signal: killed")
	require.Contains(t, worker.out.String(), "is set aside after 1 attempt")
}

// A terminal signals the whole job. A shell script counts on that: it only waits for its child.
func TestCtrlCReachesTheChildOfAScript(t *testing.T) {
	s := sceneWithSettings(t)
	s.output("queue", "add", "mails", "task")
	s.write("start", "#!/bin/bash\n./server\necho ended\n")
	s.write("server", "#!/bin/sh\ntrap 'echo interrupted; exit 0' INT\n"+
		"echo up; while :; do sleep 0.1; done\n")
	for _, line := range []string{
		"run --service web --addr " + process.FreeAddr(t) + " --stop-timeout 1h",
		"run --env config --watch --stop-timeout 1h", "lock job --ttl 3600 --stop-timeout 1h",
		"queue work mails --ttl 3600 --stop-timeout 1h",
	} {
		c, keyboard := s.inTerminal(line + " -- ./start")
		c.says("up")
		press := func() bool {
			_, err := io.WriteString(keyboard, "\x03")
			require.NoError(t, err)
			return strings.Contains(c.out.String(), "interrupted")
		}
		press()
		if strings.HasPrefix(line, "queue") { // the first one lets the task finish
			testtime.Until(t, "the interrupt", press)
		}
		c.says("interrupted")
		require.Zero(t, c.exitCode(), c.out)
	}
}

// A service that went on would take the lines that the user types for the shell.
func TestCtrlZSuspendsAService(t *testing.T) {
	s := sceneWithSettings(t)
	s.write("server", `echo $$ >pid; echo up; read line; echo "server: $line"`)
	c, keyboard := s.withTerminal(exec.Command("sh", "-mc", `"$0" run --service web --addr "$1" \
		-- ./server; read line; echo "shell: $line"; fg`, process.Binary, process.FreeAddr(t)))
	press := func(keys string) {
		_, err := io.WriteString(keyboard, keys)
		require.NoError(t, err)
	}
	c.says("up")
	press("\x1a")
	testtime.Until(t, "a suspended program", func() bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.number("pid")))
		return strings.Contains(string(status), "(stopped)")
	})
	press("one\ntwo\n")
	c.says("shell: one")
	c.says("server: two")
}

// "docker run -t" gives cairn a terminal, and the image of nginx stops with SIGQUIT.
func TestSIGQUITReachesAProgramInTheForeground(t *testing.T) {
	s := sceneWithSettings(t)
	s.write("server", "trap 'exit 3' QUIT; echo up; while :; do sleep 0.1; done")
	for _, line := range []string{"run --env config --watch", "lock job --ttl 3600"} {
		c, _ := s.inTerminal(line + " --stop-timeout 1h -- ./server")
		c.says("up")
		c.harm("SIGQUIT")
		require.Equal(t, 3, c.exitCode(), c.out)
	}
}

// The unit of Sidekiq sends it, so that the program takes no new work.
func TestSIGTSTPOfAProcessManagerReachesTheProgram(t *testing.T) {
	s := sceneWithSettings(t)
	s.write("server", "trap 'exit 3' TSTP; echo up; while :; do sleep 0.1; done")
	for _, line := range []string{"run --env config --watch", "lock job --ttl 3600"} {
		c := s.shell(`exec "$0" ` + line + " -- ./server")
		c.says("up")
		require.NoError(t, c.Process.Signal(syscall.SIGTSTP))
		require.Equal(t, 3, c.exitCode(), c.out)
	}
}

// A kill by name hits both processes of cairn. Another worker then gets the task.
func TestAKillOfTheWorkerAndItsSupervisorLeavesNoProcess(t *testing.T) {
	s := sceneWithSettings(t)
	s.output("queue", "add", "mails", "task")
	worker := s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds, "--", "sh", "-c",
		`exec 9>busy; flock 9; echo $PPID >parent; trap 'echo ready' USR1
		sleep 3600 >&- 2>&- & echo up; while :; do wait; done`)
	worker.says("up")
	require.NoError(t, worker.Process.Signal(syscall.SIGUSR1))
	worker.says("ready") // the supervisor has finished the start
	worker.harm("pause")
	require.NoError(t, syscall.Kill(s.number("parent"), syscall.SIGKILL))
	worker.harm("SIGKILL")
	testtime.Until(t, "the end of all processes", func() bool { return !s.isBusy() })
}

// The entry point of a container starts helpers, and then becomes cairn.
func TestNoZombieStaysBeforeTheFirstProgram(t *testing.T) {
	s := sceneWithSettings(t)
	for _, line := range []string{"queue work empty -- true", "render config out --watch"} {
		c := s.shell(`(echo up) & exec "$0" ` + line)
		c.says("up")
		testtime.Until(t, "no children", func() bool { return childrenOf(c.Process.Pid) == nil })
		require.False(t, c.ended(), c.out)
	}
}

// A reload may start a server, which must not get more than it would under "run".
func TestAReloadGetsNoCredentials(t *testing.T) {
	s := sceneWithSettings(t)
	for _, line := range []string{"user add root:hunter2", "user grant-role root root",
		"auth enable"} {
		s.output(strings.Fields(line)...)
	}
	s.writeConfdir("env >variables")
	c := s.shell(`ETCDCTL_USER=root:hunter2 exec "$0" render --confdir .`)
	require.Zero(t, c.exitCode(), c.out)
	require.Contains(t, s.file("variables"), "ETCDCTL_ENDPOINTS=")
	require.False(t, strings.Contains(s.file("variables"), "hunter2"), "it has the password")
}

func TestWhichSignalsPutTheResultOfAJobInDoubt(t *testing.T) {
	s := sceneWithSettings(t)
	// The job cleans up for a while, so its end does not come with the signal.
	s.write("job", "trap 'sleep 0.3; exit 0' USR1 WINCH INT; echo up; while :; do sleep 0.1; done")
	for sig, want := range map[syscall.Signal]string{
		syscall.SIGWINCH: "ok", syscall.SIGUSR1: "stopped", syscall.SIGINT: "stopped",
	} {
		name := fmt.Sprint("job", int(sig))
		c, keyboard := s.inTerminal("lock " + name + " --once-per " + century +
			" --ttl 3600 --stop-timeout 1h -- ./job")
		c.says("up")
		if sig == syscall.SIGINT {
			_, err := io.WriteString(keyboard, "\x03")
			require.NoError(t, err)
		} else {
			require.NoError(t, c.Process.Signal(sig))
		}
		require.Zero(t, c.exitCode(), c.out)
		require.Contains(t, s.output("get", name+".last-run"), `"result":"`+want+`"`, sig)
	}
}

func TestAKillOfLockStopsItsProgramBeforeTheLeaseEnds(t *testing.T) {
	s := sceneWithSettings(t)
	c := s.bystander("lock", "job", "--ttl", "3600", "--", "sh", "-c", busyScript)
	c.says("begun")
	c.harm("SIGKILL")
	testtime.Until(t, "the end of all processes", func() bool { return !s.isBusy() })
}

// A process manager may signal the worker just after the program. No test can hit that moment on a
// busy machine, but a busy machine makes no wait shorter.
func TestAWorkerWaitsForALateSignalBeforeItEndsATask(t *testing.T) {
	s := sceneWithSettings(t)
	s.output("queue", "add", "mails", "first")
	deletions := s.admin.Watch(testtime.Context(t), "mails/", clientv3.WithPrefix(),
		clientv3.WithRev(1), clientv3.WithFilterPut())
	s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds, "--", "sh", "-c",
		`sleep 0.1; date +%s%N >ended`)
	require.Len(t, (<-deletions).Events, 1)
	deleted := time.Now()
	require.GreaterOrEqual(t, deleted.Sub(time.Unix(0, int64(s.number("ended")))),
		100*time.Millisecond)
}
