//go:build e2e

package examples

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/manual"
	"github.com/cairn-kv/cairn/test/program"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestQueueWithATaskThatKillsItsWorkers(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	for _, task := range []string{"crash", "mail to anna"} {
		require.NoError(t, run(t, s, "queue", task).cmd.Wait())
	}
	for range 3 {
		worker := run(t, s, "queue")
		worker.prints("working on crash")
		require.Error(t, worker.cmd.Wait())
	}
	survivor := run(t, s, "queue")
	survivor.prints("given up: crash")
	survivor.prints("done: mail to anna")

	// The commands of the cookbook put the task back.
	blocks, err := manual.Read("../docs/cookbook/queue.md")
	require.NoError(t, err)
	putBack := slices.IndexFunc(blocks, func(b manual.Block) bool {
		return strings.HasPrefix(b.Text, "cairn queue retry")
	})
	cairn, err := program.Cairn()
	require.NoError(t, err)
	shell := exec.Command("bash", "-ec", `cairn() { "$CAIRN" "$@"; }; `+blocks[putBack].Text)
	shell.Env = append(shell.Environ(), "CAIRN="+cairn, "ETCDCTL_ENDPOINTS="+s.Endpoint(),
		"ETCDCTL_COMMAND_TIMEOUT="+testtime.Patience.String())
	out, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", out)
	survivor.prints("working on crash")
	failed, err := s.Client().Get(t.Context(), "queues/mails.failed/", client.WithPrefix())
	require.NoError(t, err)
	require.Empty(t, failed.Kvs)
}

func TestBarrier(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	for range 2 {
		require.NoError(t, run(t, s, "barrier", "hold").cmd.Wait())
	}
	first, second := run(t, s, "barrier", "wait"), run(t, s, "barrier", "wait")
	first.prints("waiting")
	second.prints("waiting")
	s.Stop() // the tasks wait on when the server is back
	s.Start()
	require.Empty(t, first.lines)
	require.NoError(t, run(t, s, "barrier", "release").cmd.Wait())
	first.prints("the schema is ready")
	second.prints("the schema is ready")
	run(t, s, "barrier", "wait").prints("the schema is ready")
}

func TestBarrierForThree(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	team := []*process{run(t, s, "barrier", "gather"), run(t, s, "barrier", "gather")}
	c := s.Client()
	testtime.Until(t, "two processes wait", func() bool {
		r, err := c.Get(t.Context(), "barriers/import/", client.WithPrefix())
		return err == nil && len(r.Kvs) == 2
	})
	require.Empty(t, team[0].lines)
	for _, p := range append(team, run(t, s, "barrier", "gather")) {
		p.prints("all three are ready")
		p.prints("all are done")
	}
}
