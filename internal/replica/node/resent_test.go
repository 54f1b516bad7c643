package node

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

func TestAMemberWhoseDiskHangsIgnoresResentEntries(t *testing.T) {
	m := &member{t: t}
	m.start(2, voters(1, 2, 3))
	m.work()
	m.held = true
	// send brings entries of term 1 from the leader of a term.
	send := func(term, after, last uint64) (taken int) {
		app := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)),
			Term: &term, Index: &after, LogTerm: new(min(after, 1))}
		for i := after + 1; i <= last; i++ {
			app.Entries = append(app.Entries, &raftpb.Entry{Index: &i, Term: new(uint64(1))})
		}
		before := len(m.waiting)
		require.NoError(t, m.node.Receive(app))
		m.work()
		for _, job := range m.waiting[min(before, len(m.waiting)):] {
			taken += len(job.Entries)
		}
		return taken
	}
	require.Equal(t, 2, send(1, 0, 2))
	require.Zero(t, send(1, 0, 3), "the same entries, and one more")
	require.Equal(t, 1, send(1, 2, 3), "only new entries")
	require.Equal(t, 1, send(2, 0, 4), "the next leader has to get an answer, too")
	require.Zero(t, send(2, 0, 5))

	m.held = false
	m.work()
	require.EqualValues(t, 4, m.out[len(m.out)-1].GetIndex(), "the leader learns how far it is")
	send(2, 0, 5)
	require.Len(t, m.entries, 5)
}
