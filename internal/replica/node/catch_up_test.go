package node

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Term implements DiskLog.
func (m *member) Term(index uint64) (uint64, error) {
	entries, err := m.Entries(index, index, 0)
	if err != nil {
		return 0, err
	}
	return entries[0].GetTerm(), nil
}

// Entries implements DiskLog. It returns up to 30 entries.
func (m *member) Entries(first, last uint64, _ int) ([]*raftpb.Entry, error) {
	if len(m.entries) == 0 || first < m.entries[0].GetIndex() {
		return nil, raft.ErrCompacted
	}
	return m.entries[first-m.entries[0].GetIndex():][:min(30, last-first+1)], nil
}

// lagging is a cluster whose third member is cut off, and behind the entries in memory.
type lagging struct {
	*trio
	lead   *member
	behind *member
}

func newLagging(t *testing.T, preferEntries bool) lagging {
	c := lagging{trio: newTrio(t)}
	for _, m := range c.m {
		m.node.cfg.KeepEntries = 10
		m.node.PreferEntries(preferEntries)
	}
	require.NoError(t, c.m[1].node.raw.Campaign())
	c.settle()
	c.lead, c.behind = c.leader(), c.m[3]
	c.cut[3] = true
	c.write()
	return c
}

// write writes 100 entries.
func (c lagging) write() {
	require.NoError(c.t, c.lead.node.Propose(slices.Repeat(cmds("x"), 100)))
	c.settle()
	require.EqualValues(c.t, 10, c.lead.node.applied-c.lead.node.trimmed, "entries in memory")
}

func (c lagging) connect() {
	c.cut[3] = false
	c.run(3 * tick)
}

func TestAMemberCatchesUpFromTheDisk(t *testing.T) {
	for name, before := range map[string]func(*lagging){
		"the same leader": func(*lagging) {},
		"a leader that does not know how far it is": func(c *lagging) {
			c.lead.node.Transfer(2)
			c.settle()
			c.lead = c.m[2]
		},
		"lost entries": func(c *lagging) {
			for _, kind := range []raftpb.MessageType{raftpb.MsgHeartbeatResp, raftpb.MsgAppResp} {
				c.lead.node.Unreachable(3)
				require.NoError(t, c.lead.node.Receive(&raftpb.Message{Type: &kind,
					From: new(uint64(3)), Term: new(c.lead.node.Term())}))
				c.settle()
			}
			require.Equal(t, 1, c.lead.logReads)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newLagging(t, true)
			before(&c)
			c.connect()
			c.run(5 * tick)
			c.write()
			require.Empty(t, c.lead.snapshots)
			require.Equal(t, c.lead.applied, c.behind.applied)
		})
	}
}

// Entries need 3 s on the link, and short messages overtake them.
func TestASlowLinkGetsFewCopiesOfEntries(t *testing.T) {
	c := newLagging(t, true)
	for range 5 {
		c.write()
	}
	onLink := map[int]*raftpb.Message{}
	for now := range 900 {
		if m := onLink[now]; m != nil {
			require.NoError(t, c.behind.node.Receive(m))
		}
		c.lead.node.Tick(c.lead.node.now + tick)
		for _, from := range []*member{c.lead, c.m[2], c.behind} {
			from.work()
			for _, m := range from.out {
				if len(m.Entries) > 0 {
					onLink[now+30] = m
				} else {
					require.NoError(t, c.m[m.GetTo()].node.Receive(m))
				}
			}
			from.out = nil
		}
	}
	require.Equal(t, c.lead.last, c.behind.last)
	require.Less(t, c.lead.logReads, 30, "20 reads are needed")
}

func TestASnapshotReplacesEntriesThatAreGone(t *testing.T) {
	for name, lose := range map[string]func(*member){
		"pruned":    func(m *member) { m.entries = m.entries[50:] },
		"forgotten": func(m *member) { require.NoError(t, m.node.Forget(50)) },
	} {
		c := newLagging(t, true)
		lose(c.lead)
		c.connect()
		require.Len(t, c.lead.snapshots, 1, name)
		c.lead.node.SnapshotSent(3, false)
		c.run(3 * tick)
		require.Len(t, c.lead.snapshots, 2, name)
	}
}

func TestAFollowerBoundsTheEntriesThatItHasNotApplied(t *testing.T) {
	m := &member{t: t}
	m.start(1, voters(1, 2))
	n, data := m.node, make([]byte, m.node.cfg.Memory.UnappliedEntries()/4)
	var jobs []*ApplyJob
	takes := func(term, index, commit uint64) bool {
		before, _ := n.log.Term(index - 1)
		require.NoError(t, n.Receive(&raftpb.Message{Type: raftpb.MsgApp.Enum(), Term: &term,
			From: new(uint64(2)), Index: new(index - 1), LogTerm: &before, Commit: &commit,
			Entries: []*raftpb.Entry{{Term: &term, Index: &index, Data: data}}}))
		for range 2 {
			var out Output
			if n.Drain(n.now, &out); out.Append != nil {
				require.NoError(t, n.Appended(out.Append))
			}
			if out.Apply != nil {
				jobs = append(jobs, out.Apply)
			}
		}
		return n.appended == index
	}
	require.True(t, takes(1, 1, 0))
	for i := range uint64(4) {
		require.True(t, takes(2, i+1, 9), "the replaced entry does not count")
	}
	require.False(t, takes(2, 5, 9))
	require.Zero(t, n.keptBytes)
	require.NoError(t, n.Applied(jobs[0], nil))
	require.True(t, takes(2, 5, 9))
	require.True(t, takes(2, 6, 5), "a write may wait for this entry")
	for i := uint64(7); i <= 9; i++ {
		require.True(t, takes(2, i, i-1))
	}
	require.False(t, takes(2, 10, 9), "the applier is slower than the writes of the cluster")
}

func TestDroppedEntriesAreRepeatedOnceInATick(t *testing.T) {
	c := newTrio(t)
	c.run(5 * time.Second)
	n := c.leader().node
	other := uint64(n.cfg.ID)%3 + 1
	n.raw.ReportUnreachable(other)
	require.NoError(t, n.Propose(cmds(string(make([]byte, maxMessageBytes/2)))))
	for range 3 {
		copies := 0
		for range 10 {
			require.NoError(t, n.Receive(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(),
				From: &other, Term: new(n.Term())}))
			var out Output
			n.Drain(n.now, &out)
			for _, m := range out.Send {
				if m.GetTo() == other {
					copies += len(m.Entries)
				}
			}
		}
		require.Equal(t, 2, copies)
		n.Tick(n.now + tick)
	}
}
