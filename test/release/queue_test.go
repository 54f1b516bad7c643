//go:build e2e

package release

import (
	"fmt"
	"iter"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// buildWorker builds the program of the cookbook of a release.
func buildWorker(t *testing.T, version string) string {
	source := t.TempDir()
	commit, err := Resolve(version)
	require.NoError(t, err)
	require.NoError(t, Extract(commit, source))
	program := filepath.Join(source, "worker")
	_, err = output(source, "go", "build", "-buildvcs=false", "-o", program, "./examples/queue")
	require.NoError(t, err)
	return program
}

// The old worker is the program of the cookbook of 0.8.0, the last release without Task.Attempts.
// It fails at "mail to nobody", and gives that task up at its third failure.
func TestAWorkerOfAnEarlierReleaseSharesAQueue(t *testing.T) {
	program := buildWorker(t, "0.8.0")
	member := process.StartSingle(t)
	ctx := testtime.Context(t)
	c, err := client.Connect(ctx, member.Client)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	mails := queue.Queue{Client: c, Name: "queues/mails"}
	nested := queue.Queue{Client: c, Name: "queues/mails/urgent"}
	take := func(q queue.Queue) (task *queue.Task, leave func()) {
		next, leave := iter.Pull2(q.Tasks(ctx))
		task, err, _ := next()
		require.NoError(t, err)
		return task, leave
	}
	count := func(prefix string) int64 {
		r, err := c.Get(ctx, prefix, client.WithPrefix(), client.WithCountOnly())
		require.NoError(t, err)
		return r.Count
	}

	require.NoError(t, nested.Add(ctx, "mail of another queue"))
	_, leave := take(nested)
	leave()
	require.NoError(t, mails.Add(ctx, "mail to nobody"))
	for range 3 {
		_, leave = take(mails)
		leave()
	}
	held, leave := take(mails)
	require.Equal(t, 4, held.Attempts)

	// The old worker respects the claim, and takes no counter for a task.
	old := process.Background(t, program, "-endpoint", member.Client)
	prints := func(text string) {
		testtime.Until(t, text, func() bool { return strings.Contains(old.Printed(), text) })
	}
	require.NoError(t, mails.Add(ctx, "mail to anna"))
	prints("done: mail to anna")
	require.Equal(t, "working on mail to anna\ndone: mail to anna\n", old.Printed())

	// It takes the four deliveries for no failures.
	leave()
	prints("given up: mail to nobody")
	require.Equal(t, 2, strings.Count(old.Printed(), "released: mail to nobody"))
	old.Kill()

	// Today's worker deletes the counter that the old one has left, and does a task of an old
	// producer.
	require.EqualValues(t, 1, count("queues/mails.taken/attempts/"))
	_, err = output(filepath.Dir(program), program, "-endpoint", member.Client, "mail to bob")
	require.NoError(t, err)
	task, leave := take(mails)
	defer leave()
	require.Equal(t, []any{"mail to bob", 1}, []any{task.Value, task.Attempts})
	require.NoError(t, task.Done(ctx))
	require.EqualValues(t, 1, count("queues/mails.taken/"), "the mark")
}

// 0.9.0 is the last release whose workers claim one task at a time, and know no "cairn queue".
func TestAWorkerOfAnEarlierReleaseSharesAQueueWithTheCommand(t *testing.T) {
	program := buildWorker(t, "0.9.0")
	member := process.StartSingle(t)
	ctx := testtime.Context(t)
	c, err := client.Connect(ctx, member.Client)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	mails := queue.Queue{Client: c, Name: "queues/mails"}
	work := func(args ...string) *process.Server {
		return process.Background(t, process.Binary, append([]string{"queue", "work", mails.Name,
			"--endpoints", member.Client, "--ttl", "8", "--"}, args...)...)
	}
	prints := func(s *process.Server, text string) {
		testtime.Until(t, text, func() bool { return strings.Contains(s.Printed(), text) })
	}

	// The old worker gets a task that the command has given back, and goes on with its count.
	require.NoError(t, mails.Add(ctx, "mail to nobody"))
	failing := work("sh", "-c", `[ "$CAIRN_TASK_ATTEMPT" = 2 ] && echo busy && exec sleep 3600`)
	prints(failing, "busy")
	failing.Kill()
	old := process.Background(t, program, "-endpoint", member.Client)
	prints(old, "given up: mail to nobody")
	require.Equal(t, 1, strings.Count(old.Printed(), "released: mail to nobody"))

	var added []string
	for i := range 40 {
		added = append(added, fmt.Sprint("mail-", i))
		require.NoError(t, mails.Add(ctx, added[i]))
	}
	prints(old, "working on mail-0")
	workers := []*process.Server{old}
	for range 3 {
		workers = append(workers, work("sh", "-c", `echo "working on $(cat)"; sleep 0.2`))
	}
	var begun []string
	testtime.Until(t, "the end of all tasks", func() bool {
		left, err := c.Get(ctx, mails.Name, client.WithPrefix(), client.WithCountOnly())
		require.NoError(t, err)
		begun = nil
		for _, w := range workers {
			for _, line := range begunMail.FindAllStringSubmatch(w.Printed(), -1) {
				begun = append(begun, line[1])
			}
		}
		return left.Count == 1 && len(begun) >= len(added) // the mark stays
	})
	require.ElementsMatch(t, added, begun)
}

var begunMail = regexp.MustCompile(`working on (mail-\d+)\n`)

// 0.10.0 is the last release without the records of workers, failures and pauses.
func TestACommandOfAnEarlierReleaseSharesAQueue(t *testing.T) {
	programs := []string{must(Build("0.10.0"))(t), process.Binary}
	old, today := programs[0], programs[1]
	member := process.StartSingle(t)
	run := func(program string, args ...string) string {
		return string(must(output("", program, append(args, "--endpoints", member.Client)...))(t))
	}
	work := func(program, name, attempts, script string) *process.Server {
		return process.Background(t, program, "queue", "work", name, "--endpoints", member.Client,
			"--ttl", "600", "--attempts", attempts, "--", "sh", "-c", script)
	}
	lists := func(program, name, pattern string) {
		testtime.Until(t, pattern, func() bool {
			return regexp.MustCompile(pattern).MatchString(run(program, "queue", "list", name))
		})
	}

	// Each release shows and puts back what the other one has set aside.
	for i, program := range programs {
		name, other := fmt.Sprint("mails/inner", i), programs[1-i]
		run(other, "queue", "add", name, "bad")
		w := work(program, name, "1", "false")
		lists(today, name, []string{"failed .* unknown +bad", "failed .* exit status 1 on"}[i])
		w.Kill()
		require.Equal(t, 2, strings.Count(run(old, "queue", "list", name), "\n"))
		require.Equal(t, "Put back 1 task.\n", run(other, "queue", "retry", name, "--all"))
		lists(today, name, `waiting +0 +\w+ +- +- +bad`)
	}
	run(today, "queue", "pause", "mails/inner0")
	inner := run(today, "get", "mails/", "--prefix")

	// Each task fails once. No record of this queue, or of those below it, passes for a task.
	var workers []*process.Server
	for _, program := range slices.Concat(programs, programs) {
		workers = append(workers, work(program, "mails", "5",
			`echo "attempt $CAIRN_TASK_ATTEMPT of $(cat)"; sleep 0.05; [ $CAIRN_TASK_ATTEMPT = 2 ]`))
	}
	var want []string
	for i := range 40 {
		run(programs[i%2], "queue", "add", "mails", fmt.Sprint(i))
		want = append(want, fmt.Sprint("attempt 1 of ", i), fmt.Sprint("attempt 2 of ", i))
	}
	lists(today, "mails", "^$")
	var begun []string
	testtime.Until(t, "the output of all attempts", func() bool {
		begun = nil
		for _, w := range workers {
			begun = append(begun, begunAttempt.FindAllString(w.Printed(), -1)...)
		}
		return len(begun) >= len(want)
	})
	require.ElementsMatch(t, want, begun)
	require.Equal(t, inner, run(today, "get", "mails/", "--prefix"))

	work(today, "mails", "5", "true")
	testtime.Until(t, "the end of all records", func() bool {
		return run(today, "get", "mails.", "--prefix", "--keys-only") ==
			keylayout.MarkKey("mails")+"\n\n"
	})
}

// 0.11.0 is the last release that knows no mark, and takes NAME/ for another queue than NAME.
func TestAReleaseWithoutMarksSharesAQueueAndAJob(t *testing.T) {
	old, today := must(Build("0.11.0"))(t), process.Binary
	member := process.StartSingle(t)
	run := func(program string, args ...string) string {
		args = append([]string{"--endpoints", member.Client}, args...)
		return string(must(output(t.TempDir(), program, args...))(t))
	}
	work := func(program, want string) {
		w := process.Background(t, program, "queue", "work", "shop/mails", "--endpoints",
			member.Client, "--", "sh", "-c", `echo "got $(cat)"`)
		testtime.Until(t, want, func() bool {
			return strings.Contains(w.Printed(), want) &&
				run(today, "get", "shop/mails/", "--prefix") == ""
		})
		w.Kill()
	}
	run(today, "put", "shop/size", "1")
	run(today, "queue", "add", "shop/mails", "first")
	require.NotContains(t, run(old, "run", "--env", "shop", "--", "env"), "MAILS_")
	work(old, "got first")
	require.Contains(t, run(today, "queue", "list"), "shop/mails ", "the mark stays")
	run(old, "queue", "add", "shop/mails/", "second")
	work(today, "got second")

	job := func(period string) []string {
		return []string{"lock", "job", "--once-per", period, "--", "echo", "ran"}
	}
	require.Equal(t, "ran\n", run(today, job("0 3 29 2 *")...))
	require.Empty(t, run(old, job("876000h")...))
	require.Regexp(t, "job .* ok\n$", run(old, "locks", "job"))
}

var begunAttempt = regexp.MustCompile(`(?m)^attempt \d+ of .*$`)
