package queuecmd

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

const someID = "1800000000000000000"

func addQueueCommand(s *frame.Session) { s.Add("", Command(s)) }

// startWorker returns a function that takes the next task.
func startWorker(t *testing.T, q queue.Queue) func() *queue.Task {
	next, leave := iter.Pull2(q.Tasks(testtime.Context(t)))
	t.Cleanup(leave)
	return func() *queue.Task {
		task, err, _ := next()
		require.NoError(t, err)
		return task
	}
}

func TestASlashAtTheEndNamesTheSameQueue(t *testing.T) {
	m := clitest.Start(t, addQueueCommand)
	m.OK("queue add mails/ first")
	m.Run(0, "second\n", "queue add mails// --lines")
	m.OK("queue pause mails/")
	require.Contains(t, m.OK("queue list mails"), "The queue mails is paused")
	m.OK("queue resume mails")
	m.Run(128, "", "queue add / task")

	take := startWorker(t, queue.Queue{Client: m.Client, Name: "mails/"})
	require.Equal(t, []string{"first\n", "second\n"}, []string{take().Value, take().Value})
}

// Without its line feed, a script with "while read" would skip the task, and exit with 0.
func TestAnArgumentIsALineAndTheInputStaysAsItIs(t *testing.T) {
	m := clitest.Start(t, addQueueCommand)
	m.OK("queue add mails anna")
	m.Run(0, "bob", "queue add mails")
	take := startWorker(t, queue.Queue{Client: m.Client, Name: "mails"})
	require.Equal(t, []string{"anna\n", "bob"}, []string{take().Value, take().Value})

	task, err := taskOf([]string{"carl\n"}, nil)
	require.NoError(t, err)
	require.Equal(t, "carl\n", task, "it gets no empty line")
}

func TestAWorkerAdoptsTheKeysOfANameWithASlash(t *testing.T) {
	m := clitest.Start(t, addQueueCommand)
	for n := range 30 {
		m.Put(0, fmt.Sprint("mails//", 1_800_000_000_000_000_000+n), fmt.Sprint(n))
	}
	m.Put(0, "mails/.taken/attempts/"+someID, "2", "mails/.failed/"+someID, "failed",
		"mails//sender", "a setting")
	take := startWorker(t, queue.Queue{Client: m.Client, Name: "mails"})
	for n := range 30 {
		task := take()
		require.Equal(t, fmt.Sprint(n), task.Value)
		require.Equal(t, n == 0, task.Attempts == 3)
		require.NoError(t, task.Done(t.Context()))
	}
	require.Equal(t, map[string]string{"mails.failed/" + someID: "failed",
		"mails//sender": "a setting", keylayout.MarkKey("mails"): `{"version":1}`}, m.All())
}

func TestAUserWhoMayOnlyAddNeedsNoFurtherPermission(t *testing.T) {
	m := clitest.Start(t, addQueueCommand)
	m.AllowOnly("readwrite mails/ --prefix")
	m.OK("queue add mails a --user ann:a")
	m.Run(0, "b\n", "queue add mails --lines --user ann:a")
	producer := queue.Queue{Client: m.LoginAs("ann", "a"), Name: "mails"}
	require.NoError(t, producer.Add(t.Context(), "c"))
	require.NoError(t, producer.Add(t.Context(), "d"))
	require.Contains(t, m.OK("queue list --user root:r"), "There is no queue")

	startWorker(t, queue.Queue{Client: m.LoginAs("root", "r"), Name: "mails"})()
	require.Regexp(t, `\nmails +3 +1 +0 +\d+\w +open\n`, m.OK("queue list --user root:r"))
}

func TestAScanFindsTheQueuesThatAMemberReports(t *testing.T) {
	m := clitest.Start(t, addQueueCommand)
	m.Put(0, "guilds/"+someID, "premium", keylayout.MarkKey("empty"), keylayout.MarkValue)
	m.Run(0, "a\nb\n", "queue add mails --lines")
	startWorker(t, queue.Queue{Client: m.Client, Name: "mails"})()
	m.OK("queue pause mails")
	require.Regexp(t, `STATE\nempty +0 +0 +0 +- +open\nmails +1 +1 +0 +\w+ +paused\n$`,
		m.OK("queue list"))

	queues, err := scanQueues(t.Context(), m.Client)
	require.NoError(t, err)
	require.Len(t, queues, 2)
	mails := queues[1]
	require.Equal(t, []any{"mails", 1, 1, true},
		[]any{mails.Name, mails.Waiting, mails.Taken, mails.Paused})
}

func TestRemoveDeletesAQueueWholeAndNothingElse(t *testing.T) {
	m := clitest.Start(t, addQueueCommand)
	m.OK("queue add mails/inner task")
	m.Put(0, "mails/sender", "a", "mails/"+someID+"/x", "b", "mails.failed/note", "c",
		"guilds/"+someID, "d")
	m.Put(m.NewLease(), "mails/"+someID, "no task has a lease")
	others := m.All()

	m.Run(0, strings.Repeat("task\n", 2500), "queue add mails --lines")
	take := startWorker(t, queue.Queue{Client: m.Client, Name: "mails"})
	require.NoError(t, take().SetAside(t.Context()))
	held := take()
	m.OK("queue pause mails")
	whole := m.All()

	preview := m.OK("queue remove mails/")
	require.Contains(t, preview, "has 2,499 tasks, and 1 set aside.\nLeft alone: 6 other keys")
	require.Equal(t, whole, m.All())
	_, printed, _ := strings.Cut(strings.TrimSpace(preview), "To do it: cairn ")
	require.Contains(t, m.OK(printed), "Removed the queue mails with 2,499 tasks")
	require.Equal(t, slices.Sorted(maps.Keys(others)), slices.Sorted(maps.Keys(m.All())))
	require.ErrorIs(t, held.Done(t.Context()), queue.ErrTaken)

	for _, name := range []string{"mails", "guilds"} {
		_, refusal := m.Run(1, "", "queue remove "+name+" --yes")
		require.Contains(t, refusal, "is no queue")
	}
	require.Equal(t, others, m.All())
}
