//go:build e2e && linux

package usecases

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

// addNumbers adds the tasks from 1 to n.
func (s *scene) addNumbers(n int) {
	c := s.shell(fmt.Sprintf(`seq %d | "$0" queue add mails --lines`, n))
	require.Zero(s.t, c.exitCode(), c.out)
}

func (s *scene) tasksLeft() (tasks []string) {
	resp, err := s.admin.Get(testtime.Context(s.t), "mails/", clientv3.WithPrefix())
	require.NoError(s.t, err)
	for _, kv := range resp.Kvs {
		tasks = append(tasks, strings.TrimSuffix(string(kv.Value), "\n"))
	}
	return tasks
}

func numbers(from, to int) (all []string) {
	for n := from; n <= to; n++ {
		all = append(all, strconv.Itoa(n))
	}
	return all
}

func TestAWorkerKeepsOneSupervisorAndReplacesADeadOne(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(250)
	worker := s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds, "--", "sh", "-c",
		`read task; (sleep 0.00$((task % 2 * 9)); echo $task >>done) & echo $PPID >>parents
		ls /proc/$PPID/fd | wc -l >>files`)
	s.awaitEmptyQueue("mails")
	require.Len(t, slices.Compact(strings.Fields(s.file("parents"))), 1)
	files := strings.Fields(s.file("files"))
	require.Less(t, mustPid(t, files[len(files)-1]), 30, "it keeps no descriptor of a task")

	supervisor := mustPid(t, childrenOf(worker.Process.Pid)[0])
	require.NoError(t, syscall.Kill(supervisor, syscall.SIGKILL))
	testtime.Until(t, "no children", func() bool { return childrenOf(worker.Process.Pid) == nil })
	s.addNumbers(1)
	s.awaitEmptyQueue("mails")
	require.Len(t, slices.Compact(strings.Fields(s.file("parents"))), 2)
	require.Empty(t, worker.out.String(), "no task has failed")
	require.Equal(t, append(numbers(1, 250), "1"), strings.Fields(s.file("done")),
		"the background process of each task ends before the next task")
}

// The fifth task is still in doubt when the signal comes, and the short sixth one no longer is.
// On a busy machine, the worker may have finished both.
func TestTasksThatGoBackAtAStopKeepTheirOrder(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(20)
	worker := s.shell(`WORKER=$$ exec "$0" queue work mails --ttl ` + bystanderSeconds + ` -- sh -c '
		read task; case $task in 5) sleep 0.2;; 7) sleep 0.04; kill $PPID $WORKER;; esac'`)
	require.Zero(t, worker.exitCode(), worker.out)
	left := s.tasksLeft()
	require.Equal(t, numbers(21-len(left), 20), left)
	require.Contains(t, left, "7", worker.out)
	t.Log("the first task that is left is", left[0])
	require.NotRegexp(t, `waiting +1 `, s.output("queue", "list", "mails"))
}

// Docker and KillMode=mixed signal only the worker. Each worker here stops within its tenth task.
func TestAStopOfTheWorkerAloneRepeatsNoTask(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(500)
	for i := range 3 {
		worker := s.shell(fmt.Sprintf(`WORKER=$$ exec "$0" queue work mails --ttl %s -- sh -c '
			read task; echo $task >>done; [ $task != %d ] || kill $WORKER'`,
			bystanderSeconds, 500-len(s.tasksLeft())+10))
		require.Zero(t, worker.exitCode(), worker.out)
		require.Equal(t, numbers(1, 500),
			append(strings.Fields(s.file("done")), s.tasksLeft()...), "stop %d: %s", i, worker.out)
	}
	require.NotRegexp(t, `waiting +1 `, s.output("queue", "list", "mails"))
}

// "pkill -f send-mail" signals the worker and its program, so it must find the witness, too.
func TestTheSupervisorOfAWorkerHasTheCommandLineOfItsProgram(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(1)
	s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds, "--", "sh", "-c",
		`cat /proc/$PPID/cmdline >line`, "send-mail")
	s.awaitEmptyQueue("mails")
	require.Contains(t, s.file("line"), "send-mail")
}

// The program has exited with 0 before the signal reaches the supervisor. The worker is suspended
// meanwhile, so that it is surely in time for its own signal.
func TestASignalToTheSupervisorAfterTheEndPutsATaskInDoubt(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(1)
	worker := s.shell(`WORKER=$$ exec "$0" queue work mails --ttl ` + bystanderSeconds + ` -- sh -c '
		echo $PPID >parent; kill $WORKER; until [ -e finish ]; do sleep 0.1; done'`)
	worker.says("The worker stops after task")
	worker.harm("pause")
	s.touch("finish")
	supervisor := s.number("parent")
	testtime.Until(t, "the end of the program", func() bool { return childrenOf(supervisor) == nil })
	require.NoError(t, syscall.Kill(supervisor, syscall.SIGTERM))
	require.NoError(t, worker.Process.Signal(syscall.SIGCONT))
	require.Zero(t, worker.exitCode(), worker.out)
	require.Equal(t, []string{"1"}, s.tasksLeft(), worker.out)
}

func TestAKilledWorkerRepeatsFewTasksAndLosesNone(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(200)
	worker := s.shell(`WORKER=$$ exec "$0" queue work mails --ttl ` + bystanderSeconds + ` -- sh -c '
		read task; [ $task != 100 ] || { echo $$ >pid; kill -KILL $WORKER; exec sleep 3600; }'`)
	worker.exitCode()
	testtime.Until(t, "the end of the task", func() bool {
		return syscall.Kill(s.number("pid"), 0) != nil
	})
	left := s.tasksLeft()
	require.Equal(t, numbers(201-len(left), 200), left)
	require.GreaterOrEqual(t, len(left), 101)
	require.LessOrEqual(t, len(left), 101+8)
}

func TestAStoppedProducerSaysWhereToGoOn(t *testing.T) {
	s := sceneWithSettings(t)
	producer := s.shell(`mkfifo lines; seq 100000000 >lines &
		exec "$0" queue add mails --lines <lines`)
	testtime.Until(t, "some tasks", func() bool {
		resp, err := s.admin.Get(testtime.Context(t), "mails/", clientv3.WithPrefix(),
			clientv3.WithCountOnly())
		require.NoError(t, err)
		return resp.Count > 300
	})
	require.NoError(t, producer.Process.Signal(syscall.SIGTERM))
	require.NotZero(t, producer.exitCode())
	left := s.tasksLeft()
	require.Equal(t, numbers(1, len(left)), left)
	said := strings.ReplaceAll(producer.out.String(), ",", "")
	require.Contains(t, said, fmt.Sprintf("Added %d tasks.", len(left)))

	rest := s.shell(fmt.Sprintf(`seq %d | %s | "$0" queue add mails --lines`, len(left)+2,
		regexp.MustCompile(`tail -n \+\d+`).FindString(said)))
	rest.says("Added 2 tasks.")
	require.Equal(t, numbers(1, len(left)+2), s.tasksLeft())
	s.fails(128, "queue", "add", "mails", "task", "--lines")
}
