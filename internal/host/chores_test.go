package host

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/node"
)

func TestWhoDoesTheChores(t *testing.T) {
	none, write, apply, both := chores{}, chores{write: true}, chores{apply: true},
		chores{write: true, apply: true}
	quick := func(by runner, leads bool) circumstances {
		return circumstances{by: by, leads: leads, quickLog: true, quickMachine: true}
	}
	for name, c := range map[string]struct {
		all chores
		circumstances
		own chores
	}{
		"entries":               {both, quick(entryReader, false), both},
		"nothing to do":         {none, quick(entryReader, false), none},
		"a slow log":            {both, circumstances{by: entryReader, quickMachine: true}, apply},
		"a slow machine":        {both, circumstances{by: entryReader, quickLog: true}, write},
		"follower's heartbeats": {both, quick(messageReader, false), none},
		"responses":             {both, quick(messageReader, true), apply},
		"a slow leader":         {apply, circumstances{by: messageReader, leads: true}, none},
		"after the last write":  {apply, quick(afterWrite, true), apply},
		"before the next write": {both, quick(afterWrite, true), none},
	} {
		require.Equal(t, c.own, shareOf(c.all, c.circumstances), name)
	}
}

func TestOnlySmallBatchesAreLent(t *testing.T) {
	entries := func(count, bytes int) (all []*raftpb.Entry) {
		for range count {
			all = append(all, &raftpb.Entry{Data: make([]byte, bytes)})
		}
		return all
	}
	for _, c := range []struct {
		half  []*raftpb.Entry
		small bool
	}{
		{entries(maxSmallEntries/2, 1), true},
		{entries(maxSmallEntries/2+1, 1), false},
		{entries(1, maxSmallBytes/2), true},
		{entries(1, maxSmallBytes/2+1), false},
	} {
		write, apply := &replica.AppendJob{Entries: c.half}, &replica.ApplyJob{Entries: c.half}
		require.Equal(t, c.small, isSmallWrite([]*replica.AppendJob{write, write}))
		require.Equal(t, c.small, isSmallApply([]applyWork{{job: apply}, {job: apply}}))
	}
	require.False(t, isSmallWrite([]*replica.AppendJob{{}, {Snapshot: &raftpb.Snapshot{}}}))
	require.False(t, isSmallWrite([]*replica.AppendJob{{}, {Mark: &node.Mark{}}}))
	require.False(t, isSmallApply([]applyWork{{job: &replica.ApplyJob{}}, {call: func() {}}}))
}
