//go:build e2e

package release

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestWorkersOfThePreviousReleaseShareAQueue(t *testing.T) {
	programs := []string{must(Build(Previous))(t), process.Binary}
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
		lists(today, name, "failed .* exit status 1 on")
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
