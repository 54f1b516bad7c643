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
		tasks = append(tasks, string(kv.Value))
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

// The fifth task exits with 0 after a signal, and only the sixth one passes that on to the worker.
// The worker may be too slow for that, and then has every right to finish the fifth task.
func TestTasksThatGoBackAtAStopKeepTheirOrder(t *testing.T) {
	s := sceneWithSettings(t)
	s.addNumbers(20)
	worker := s.shell(`WORKER=$$ exec "$0" queue work mails --ttl ` + bystanderSeconds + ` -- sh -c '
		case $(cat) in 5) sleep 0.2;; 6) kill $WORKER; sleep 0.5;; esac'`)
	require.Zero(t, worker.exitCode(), worker.out)
	left := s.tasksLeft()
	require.Equal(t, numbers(21-len(left), 20), left)
	require.Contains(t, []string{"5", "7"}, left[0], worker.out)
	t.Log("the first task that is left is", left[0])
	require.NotRegexp(t, `waiting +1 `, s.output("queue", "list", "mails"))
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
