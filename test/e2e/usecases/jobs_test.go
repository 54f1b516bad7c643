//go:build e2e && linux

package usecases

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// fails runs a bystander, checks its exit code, and returns its output.
func (s *scene) fails(code int, args ...string) string {
	s.t.Helper()
	c := s.bystander(args...)
	require.Equal(s.t, code, c.exitCode(), "%v: %s", args, c.out)
	return c.out.String()
}

// runPrinted runs the command of cairn with which a message ends.
func (s *scene) runPrinted(message string, replacements ...string) string {
	s.t.Helper()
	at := strings.LastIndex(message, ": cairn ")
	require.Positive(s.t, at, message)
	line := strings.NewReplacer(replacements...).Replace(message[at+len(": cairn "):])
	var printed strings.Builder
	for command := range strings.SplitSeq(line, "; cairn ") {
		printed.WriteString(s.output(strings.Fields(command)...))
	}
	return printed.String()
}

func onceLine(name string, more ...string) []string {
	return append([]string{"lock", name, "--once-per", century}, more...)
}

func TestALockThatDoesNotWait(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	patient := "--command-timeout=" + testtime.Patience.String()
	for _, flag := range []string{"--no-wait", "--wait=1ms"} {
		require.Equal(t, "ran\n", s.output("lock", "job", flag, patient, "--", "echo", "ran"))
	}
	holder := s.bystander("lock", "job", "--ttl", bystanderSeconds)
	holder.says("job/")
	for _, flags := range []string{"--no-wait", "--wait=0", "--wait=300ms",
		"--no-wait --once-per=" + century} {
		require.Equal(t, "Error: somebody else has the lock job\n", s.fails(75,
			strings.Fields("lock job "+patient+" "+flags+" -- echo ran")...))
	}
	s.leasedKeys("job/", 1)
	waiter := s.bystander("lock", "job", "--wait=1h", "--", "echo", "ran")
	holder.harm("SIGTERM")
	require.Zero(t, waiter.exitCode(), waiter.out)

	// Without a server, nobody knows whether the lock is held.
	unreached := s.start(process.FreeAddr(t),
		[]string{"lock", "job", "--no-wait", "--command-timeout=300ms", "--", "true"})
	require.Equal(t, 1, unreached.exitCode(), unreached.out)
	for _, flags := range []string{"--wait=1s --no-wait", "--wait=-1s", "--once-per=0 -- true",
		"--once-per=1h"} {
		s.fails(128, strings.Fields("lock job "+flags)...)
	}
	require.Contains(t, s.fails(1, "ctl", "lock", "job", "--no-wait"), "unknown flag")
}

func TestAShortJobRunsOnOneOfManyMachines(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	s.fails(127, onceLine("job", "--", "./missing")...)
	var machines []*command
	for range 5 {
		machines = append(machines, s.bystander(onceLine("job", "--", "sh", "-c", "exit 3")...))
	}
	var codes []int
	for _, m := range machines {
		codes = append(codes, m.exitCode())
	}
	require.ElementsMatch(t, []int{3, 0, 0, 0, 0}, codes)
	require.Contains(t, s.output("locks", "job/", "-w", "json"), `"result":"exit status 3"`)

	// The record is no holder.
	session, err := concurrency.NewSession(s.admin)
	require.NoError(t, err)
	require.NoError(t, concurrency.NewMutex(session, "job").TryLock(testtime.Context(t)))
	require.Contains(t, s.output("locks", "job/", "-w", "json"),
		fmt.Sprintf(`"key":"job/%x"`, session.Lease()))
	require.NoError(t, session.Close())
	s.output(onceLine("cron/job", "--", "true")...)
	s.output("lock", "cron", "--no-wait", "--", "true")
}

func TestAWaiterLeavesWhenAnotherMachineStartsTheJob(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	holder := s.bystander("lock", "job", "--ttl", bystanderSeconds)
	holder.says("job/")
	first := s.bystander(onceLine("job", "--ttl", bystanderSeconds,
		"--", "sh", "-c", busyScript)...)
	s.leasedKeys("job/", 2)
	second := s.bystander(onceLine("job", "--", "false")...)
	s.leasedKeys("job/", 3)
	holder.harm("SIGTERM")
	require.Zero(t, second.exitCode(), second.out)
	second.says("result: running")
	s.touch("finish")
	require.Zero(t, first.exitCode(), first.out)
}

func TestTheRecordOfAnotherClock(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	startedIn := func(d time.Duration) {
		s.output("put", "job.last-run", fmt.Sprintf(
			`{"version":1,"machine":"web-2","started":%q,"holder":"job/1"}`,
			time.Now().Add(d).Format(time.RFC3339)))
	}
	hourly := []string{"lock", "job", "--once-per", "1h", "--", "echo", "ran"}
	startedIn(-time.Hour)
	require.Equal(t, "ran\n", s.output(hourly...))
	startedIn(time.Hour)
	require.Regexp(t, "^Skipped: web-2 started job", s.output(hourly...))
	startedIn(1000 * time.Hour)
	s.runPrinted(s.fails(1, hourly...))
	require.Equal(t, "ran\n", s.output(hourly...))

	s.output("put", "job.last-run", "a key of the user")
	require.Contains(t, s.fails(1, hourly...), "is no record")
	require.Equal(t, "a key of the user", string(get(t, s.admin, "job.last-run").Kvs[0].Value))
}

func TestThreeWorkersDoEachTaskOnce(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	var workers []*command
	for range 3 {
		workers = append(workers, s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds,
			"--", "sh", "-c", `echo "$(cat)" >>done`))
	}
	var tasks []string
	for i := range 20 {
		tasks = append(tasks, fmt.Sprint(i))
		s.output("queue", "add", "mails", tasks[i])
	}
	testtime.Until(t, "an empty queue", func() bool {
		return strings.Contains(s.output("queue", "list", "mails"), "has no tasks")
	})
	require.ElementsMatch(t, tasks, strings.Fields(s.file("done")))
	for _, w := range workers {
		w.harm("Ctrl-C")
		require.Zero(t, w.exitCode(), w.out)
	}
}

const firstTask = "0000000000000000001"

func TestATaskThatFailsTooOften(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	task := "\xff\x00\n" + strings.Repeat("large", 100_000) // more than a pipe holds
	_, err := s.admin.Put(testtime.Context(t), "mails/"+firstTask, task)
	require.NoError(t, err)
	s.fails(127, "queue", "work", "mails", "--", "./missing")
	require.Regexp(t, `\n0+1 +waiting +0 .* \\xff\\x00\\nlarge.*…\n1 task`,
		s.output("queue", "list", "mails"))

	worker := s.bystander("queue", "work", "mails", "--attempts", "2", "--ttl", bystanderSeconds,
		"--", "sh", "-c", "[ -e repaired ] && cat >done && echo finished")
	worker.says("Task " + firstTask + " has failed in attempt 1 of 2: exit status 1.\n" +
		"Task " + firstTask + " is set aside")
	require.Contains(t, s.output("queue", "list", "mails", "-w", "json"),
		`{"id":"`+firstTask+`","state":"failed","task_base64":"/wAK`)
	require.Equal(t, "Put back 1 task.\n", s.runPrinted(s.output("queue", "list", "mails")))
	testtime.Until(t, "further failures", func() bool {
		return strings.Count(worker.out.String(), "set aside") == 2
	})
	s.touch("repaired")
	s.runPrinted(worker.out.String())
	worker.says("finished")
	require.Equal(t, task, s.file("done"))
	refusal := s.fails(1, "queue", "retry", "mails", firstTask)
	s.runPrinted(regexp.MustCompile("Error.*").FindString(refusal))

	for _, line := range []string{"add mails", "add mails a b", "work mails true", "retry mails",
		"retry mails 1 --all", "work mails --attempts 0 -- true", "remove"} {
		s.fails(128, strings.Fields("queue "+line)...)
	}
}

func TestManyTasksArePutBackInFewTransactions(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	ctx, id := testtime.Context(t), func(i int) string { return fmt.Sprintf("%019d", i) }
	var before int64
	for i := range 100 {
		task := "small"
		if i == 50 || i == 51 { // they fit into no request together
			task = strings.Repeat("large", 200_000)
		}
		put, err := s.admin.Put(ctx, "mails.failed/"+id(i), task)
		require.NoError(t, err)
		before = put.Header.Revision
	}

	twice := s.fails(1, "queue", "retry", "mails", id(0), id(1), id(1), id(2))
	require.Contains(t, twice, "Put back 2 tasks.")
	require.Contains(t, twice, "task "+id(1)+": no such task is set aside")
	_, err := s.admin.Put(ctx, "mails/"+id(7), "another task")
	require.NoError(t, err)
	inUse := s.fails(1, "queue", "retry", "mails", "--all")
	require.Contains(t, inUse, "Put back 5 tasks.")
	require.Contains(t, inUse, "task "+id(7)+": the queue has another task")
	_, err = s.admin.Delete(ctx, "mails/"+id(7))
	require.NoError(t, err)
	require.Equal(t, "Put back 93 tasks.\n", s.output("queue", "retry", "mails", "--all"))

	all, err := s.admin.Get(ctx, "mails", clientv3.WithPrefix())
	require.NoError(t, err)
	var moved []int64
	for _, kv := range all.Kvs {
		require.Equal(t, "mails/"+id(len(moved)), string(kv.Key))
		moved = append(moved, kv.CreateRevision)
	}
	require.Len(t, moved, 100)
	require.True(t, slices.IsSorted(moved), "a worker may take each one at once: %v", moved)
	require.Less(t, moved[99]-before, int64(25))
}

func TestATaskThatKillsItsWorkers(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	s.output("queue", "add", "mails", "poison")
	work := []string{"queue", "work", "mails", "--attempts", "1", "--", "sh", "-c", busyScript}
	first := s.bystander(work...)
	first.says("begun")
	first.harm("SIGKILL")
	s.bystander(work...).says("is set aside after 1 attempt: its workers have died")
}

func TestAWorkerGivesItsTaskBackAfterTwoSignals(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	s.output("queue", "add", "mails", "slow")
	worker := s.bystander("queue", "work", "mails", "--ttl", bystanderSeconds,
		"--stop-timeout", "1h", "--", "sh", "-c",
		`trap 'exit 0' TERM; echo begun; while :; do sleep 0.1; done`)
	worker.says("begun")
	testtime.Until(t, "the end of the worker", func() bool { // it joins signals that come at once
		worker.harm("SIGTERM")
		return worker.ended()
	})
	require.Zero(t, worker.exitCode(), worker.out)
	require.Regexp(t, `waiting +0 .* slow`, s.output("queue", "list", "mails"))
}

func TestJobsOfAUserWithAPrefix(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add team", "user grant-role ann team",
		"role grant-permission team readwrite job/ --prefix",
		"role grant-permission team readwrite mails/ --prefix", "auth enable"} {
		s.output(strings.Fields(line)...)
	}
	job := onceLine("job", "--user=ann:a", "--", "echo", "ran")
	work := []string{"queue", "work", "mails", "--user=ann:a", "--attempts=1", "--", "false"}
	for _, refused := range [][]string{job, work} {
		s.runPrinted(s.fails(1, refused...), "ROLE", "team --user=root:r")
	}
	for _, neighbour := range []string{"job-admin/key", "mails2/key"} {
		require.Contains(t, s.fails(1, "get", neighbour, "--user=ann:a"), "permission denied")
	}
	require.Equal(t, "ran\n", s.output(job...))
	require.Regexp(t, "(?m)^job .* ok$", s.output("locks", "job", "--user=ann:a"))
	s.output("queue", "add", "mails", "a task", "--user=ann:a")
	worker := s.bystander(work...)
	worker.says("set aside")
	require.Contains(t, s.output("queue", "list", "mails", "--user=ann:a"), "failed")
}
