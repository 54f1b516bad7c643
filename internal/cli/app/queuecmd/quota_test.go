package queuecmd

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func prefixOf(name string) client.LimitTarget {
	return client.LimitTarget{Kind: "prefix", Name: []byte(name)}
}

func TestAtAQuotaProducersAreRefusedAndWorkersGoOn(t *testing.T) {
	for name, limit := range map[string]client.Limit{"keys": {MaxKeys: 20},
		"bytes": {MaxBytes: 700}} {
		t.Run(name, func(t *testing.T) {
			m, ctx := clitest.Start(t, addQueueCommand), testtime.Context(t)
			limit.LimitTarget = prefixOf("queues/")
			require.NoError(t, m.LimitSet(ctx, limit))
			mails, added := queue.Queue{Client: m.Client, Name: "queues/mails"}, 0
			for mails.Add(ctx, "mail") == nil {
				added++
			}

			take := startWorker(t, mails)
			released, aside, back := take(), take(), take()
			require.ErrorContains(t, mails.Add(ctx, "mail"), "cairn: quota of")
			released.Cause, aside.Cause = "exit status 1", "exit status 2"
			require.NoError(t, released.Release(ctx))
			require.NoError(t, aside.SetAside(ctx))
			require.NoError(t, back.GiveBack(ctx))
			m.OK("queue pause queues/mails")
			require.Regexp(t, "(?s)exit status 1.*exit status 2", m.OK("queue list queues/mails"))
			m.OK("queue resume queues/mails")
			m.OK("queue retry queues/mails --all")
			for range added {
				require.NoError(t, take().Done(ctx))
			}
			require.Len(t, m.All(), 1, "the mark")
		})
	}
}

func TestBeyondTheirRoomWorkersWaitAndSaySo(t *testing.T) {
	m, ctx := clitest.Start(t, addQueueCommand), testtime.Context(t)
	for n := 0; n <= limits.WorkerKeys; n += 50 {
		var pairs []string
		for i := range 50 {
			pairs = append(pairs, fmt.Sprintf("mails/%019d", n+i), "mail")
		}
		m.Put(0, pairs...)
	}
	require.NoError(t, m.LimitSet(ctx, client.Limit{LimitTarget: prefixOf("mails"), MaxKeys: 1}))

	reports := 0
	ctx = queue.WithQuotaReport(ctx, func(refusal error) {
		reports++
		require.ErrorContains(t, refusal, "cairn: quota of")
		require.NoError(t, m.LimitSet(ctx,
			client.Limit{LimitTarget: prefixOf("mails"), MaxKeys: 100}))
	})
	for task, err := range (queue.Queue{Client: m.Client, Name: "mails"}).Tasks(ctx) {
		require.NoError(t, err)
		require.NoError(t, task.Done(ctx))
		break
	}
	require.Equal(t, 1, reports)
	require.Contains(t, m.All(), keylayout.MarkKey("mails"))
}
