package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func TestOnlyANewClusterElectsBeforeTheTimeout(t *testing.T) {
	const never = 9 * tick
	for name, c := range map[string]struct {
		id      cluster.ID
		term    uint64
		preVote bool
		asksAt  time.Duration
	}{
		"the lowest ID":              {1, bootstrapTerm, true, 0},
		"the next ID":                {2, bootstrapTerm, true, tick + electionStep},
		"a member that is no voter":  {4, bootstrapTerm, true, never},
		"a restart":                  {1, bootstrapTerm + 1, true, never},
		"a vote would depose others": {1, bootstrapTerm, false, never},
	} {
		n, err := New(Config{ID: c.id, HardState: &raftpb.HardState{Term: &c.term},
			ConfState: voters(1, 2, 3),
			Settings:  Settings{Tick: tick, ElectionTicks: 10, PreVote: c.preVote}})
		require.NoError(t, err)
		m, now := &member{t: t, node: n}, time.Duration(0)
		for ; now < never; now += 10 * time.Millisecond {
			n.Tick(now)
			m.work()
			if len(m.out) > 0 {
				break
			}
		}
		require.Equal(t, c.asksAt, now, name)
	}
}

func TestAFounderCampaignsWhenItsFirstEntriesAreApplied(t *testing.T) {
	entries, err := cluster.BootstrapEntries([]cluster.Member{{ID: 1}, {ID: 2}, {ID: 3}})
	require.NoError(t, err)
	m := &member{t: t, entries: entries,
		hard: &raftpb.HardState{Term: new(uint64(bootstrapTerm)), Commit: new(uint64(3))}}
	m.start(1, voters())
	m.work()
	m.node.Tick(0)
	m.work()
	require.Len(t, m.out, 2)
	require.Equal(t, raftpb.MsgPreVote, m.out[0].GetType())
}
