package undo

import (
	"fmt"
	"iter"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/test/clitest"
)

func commit(m *clitest.Member, ops ...client.Op) (revision string) {
	resp, err := m.Txn(m.T.Context()).Then(ops...).Commit()
	require.NoError(m.T, err)
	return fmt.Sprint(resp.Header.Revision)
}

// startWorker adds tasks to queues/mails. The worker and its lease live until the test ends.
func startWorker(m *clitest.Member, tasks ...string) (take func() *queue.Task) {
	q := queue.Queue{Client: m.Client, Name: "queues/mails"}
	for _, task := range tasks {
		require.NoError(m.T, q.Add(m.T.Context(), task))
	}
	next, leave := iter.Pull2(q.Tasks(m.T.Context()))
	m.T.Cleanup(leave)
	return func() *queue.Task {
		task, err, _ := next()
		require.NoError(m.T, err)
		return task
	}
}

func TestATaskComesBackWithoutItsClaim(t *testing.T) {
	m := clitest.Start(t, commands)
	task := startWorker(m, "mail")()
	m.Put(m.NewLease(), "queues/token", "t")
	m.OK("del queues/ --prefix")
	require.Contains(t, m.OK("undo queues/ --yes"), "belongs to the workers of a queue")
	require.Equal(t, map[string]string{"queues/mails/" + task.ID: "mail", "queues/token": "t"},
		m.All())
}

func TestAFinishedTaskStaysAway(t *testing.T) {
	m := clitest.Start(t, commands)
	take := startWorker(m, "first", "second")
	first := take()
	at := m.Put(0, "queues/size", "1")
	require.NoError(t, first.Done(t.Context()))
	m.OK("del queues/size")
	second := take()
	require.NoError(t, second.Done(t.Context()))

	require.Contains(t, m.OK("undo queues/"), "The last deletion: 1 key in 1 request")
	require.Contains(t, m.OK("undo queues/ --yes --at "+at), "a task that a worker has finished")
	require.Equal(t, "1", m.All()["queues/size"])
	require.Empty(t, m.OK("get queues/mails/ --prefix"))
	m.OK("undo queues/ --yes --at " + at + " --include queues/mails/" + first.ID)
	require.Equal(t, "first", m.All()["queues/mails/"+first.ID])
}

func TestAnUndoOfOneQueueLeavesOutItsFinishedTasks(t *testing.T) {
	m := clitest.Start(t, commands)
	take := startWorker(m, "first", "second")
	added := m.Put(0)
	require.NoError(t, take().Done(t.Context()))
	second := take()
	m.OK("del queues/mails/ --prefix")
	require.Contains(t, m.OK("undo queues/mails/ --at "+added), "a task that a worker has finished")
	m.OK("undo queues/mails/ --yes")
	require.Equal(t, []string{"queues/mails/" + second.ID},
		strings.Fields(m.OK("get queues/mails/ --prefix --keys-only")))

	at := m.Put(0)
	m.OK("del queues/mails/ --prefix")
	m.AllowOnly("readwrite queues/mails/ --prefix")
	require.Contains(t, m.OK("undo queues/mails/ --yes --user ann:a --at "+at), "Done: 1 key.")
}

func TestALockThatItsOwnerHasNamedStaysAway(t *testing.T) {
	for _, order := range [][]string{{"db/leader*", "db/job"}, {"db/job", "db/leader*"}} {
		t.Run(order[0], func(t *testing.T) {
			m := clitest.Start(t, commands)
			m.Put(m.NewLease(), "db/leader*", "me")
			m.Put(0, "db/job", "x")
			commit(m, client.OpDelete(order[0]), client.OpDelete(order[1]))
			require.Contains(t, m.OK("undo db/ --yes"), `once more with: --include 'db/leader\*'`)
			require.Equal(t, map[string]string{"db/job": "x"}, m.All())
			m.OK(`undo db/ --yes --include db/leader\* --revisions 4`)
			require.Equal(t, "me", m.All()["db/leader*"])
		})
	}
}

func TestKeysOfSeveralLeasesStayAwayIfARequestHasNamedThem(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(m.NewLease(), "db/a", "")
	m.Put(m.NewLease(), "db/b", "")
	m.OK("undo db/ --yes --revisions " + commit(m, client.OpDelete("db/b"), client.OpDelete("db/a")))
	require.Empty(t, m.All())
}

func TestALeasedKeyComesBackFromALargeDeletion(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(m.NewLease(), "db/token", "t")
	for i := range 128 {
		m.Put(0, fmt.Sprint("db/", i), "")
	}
	want := m.All()
	m.OK("del db/ --prefix")
	m.OK("undo db/ --yes")
	require.Equal(t, want, m.All())
}

func TestAnUndoOfOneSideOfAMoveSaysSo(t *testing.T) {
	m := clitest.Start(t, commands)
	at := m.Put(0, "live/a", "1", "live/b", "2")
	moved := commit(m, client.OpPut("oops/a", "1"), client.OpDelete("live/a"),
		client.OpPut("oops/b", "2"), client.OpDelete("live/b"))
	m.Put(0, "other", "later")
	const warning = "this undo covers only a part of a change, which has also deleted 2 keys " +
		"outside of oops/, such as live/a."
	require.Contains(t, m.OK("undo oops/ --created --at "+at), warning)
	require.NotContains(t, m.OK("undo '' --revisions "+moved), "Warning")
	require.Contains(t, m.OK("undo live/"), "has also written 2 keys outside of live/")

	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add r", "user grant-role ann r", "role grant-permission r readwrite live/ --prefix",
		"role grant-permission r readwrite oops/ --prefix", "auth enable"} {
		m.OK(line)
	}
	out := m.OK("undo oops/ --yes --user ann:a --revisions " + moved)
	require.Contains(t, out, warning)
	other := regexp.MustCompile("run `cairn (.*)`").FindStringSubmatch(out)[1]
	require.Contains(t, out, "Left alone: oops/a has the last copy of the value of live/a")
	m.OK(other + " --password a --yes")
	require.Contains(t, m.OK("undo oops/ --yes --user ann:a --revisions "+moved), "Done: 2 keys.")
	require.Equal(t, "live/a\n1\nlive/b\n2\nother\nlater\n", m.OK("get '' --prefix --user root:r"))
}

func TestChangesOfOtherRevisionsAreNoPartOfAnUndo(t *testing.T) {
	m := clitest.Start(t, commands)
	at := m.Put(0, "app/a", "1", "app/b", "1")
	m.Put(0, "other", "")
	m.Put(0, "app/b", "2", "beside", "") // the undo leaves app/b alone
	m.OK("del app/a")
	require.NotContains(t, m.OK("undo app/ --at "+at), "Warning")
}
