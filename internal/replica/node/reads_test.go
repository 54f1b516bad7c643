package node

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// asker is a follower whose requests for a read index stay on their way until the test answers.
type asker struct {
	*Node
	asked []*raftpb.Message
	done  []ReadsDone
}

// newAsker returns a follower whose first round has taken the given time.
func newAsker(t *testing.T, roundTrip time.Duration) *asker {
	c := newTrio(t)
	c.run(5 * time.Second)
	a := &asker{Node: c.m[uint64(c.leader().node.Status().ID)%3+1].node}
	a.Read()
	a.drain(-roundTrip)
	a.answer(t, a.asked[0], 1)
	a.asked, a.done = nil, nil
	return a
}

func (a *asker) drain(after time.Duration) {
	var out Output
	a.Drain(a.now+after, &out)
	a.done = append(a.done, out.Reads...)
	for _, m := range out.Send {
		if m.GetType() == raftpb.MsgReadIndex {
			a.asked = append(a.asked, m)
		}
	}
}

func (a *asker) answer(t *testing.T, q *raftpb.Message, index uint64) {
	require.NoError(t, a.Receive(&raftpb.Message{Type: raftpb.MsgReadIndexResp.Enum(), From: q.To,
		To: q.From, Term: new(a.Term()), Index: &index, Entries: q.Entries}))
	a.drain(0)
}

func TestRoundsOfReadsOverlap(t *testing.T) {
	a := newAsker(t, 35*time.Millisecond)
	a.Read()
	a.drain(0)
	a.Read()
	a.Read()
	a.drain(minReadGap - 1)
	require.Len(t, a.asked, 1, "reads that come together share a round")
	at, wait := a.ReadsDue()
	require.True(t, wait)
	require.Equal(t, a.now+minReadGap, at)
	a.drain(minReadGap)
	for round := range time.Duration(2) {
		a.Read()
		a.drain((round + 2) * minReadGap)
	}
	require.Len(t, a.asked, 4)
	_, wait = a.ReadsDue()
	require.False(t, wait)

	a.answer(t, a.asked[0], 10)
	require.Equal(t, []ReadsDone{{Count: 1, Index: 10}}, a.done, "later reads need a later index")
	a.answer(t, a.asked[2], 30) // the response to the second round is late
	a.answer(t, a.asked[1], 20)
	a.answer(t, a.asked[2], 30)
	other := binary.BigEndian.AppendUint64(nil, a.reads.lastID+1) // of another start
	a.answer(t, &raftpb.Message{From: a.asked[0].From, To: a.asked[0].To,
		Entries: []*raftpb.Entry{{Data: other}}}, 5)
	require.Equal(t, []ReadsDone{{Count: 1, Index: 10}, {Count: 3, Index: 30}}, a.done)
	a.answer(t, a.asked[3], 40)
	require.Equal(t, ReadsDone{Count: 1, Index: 40}, a.done[2])
}

func TestRoundsWithoutResponseStayFew(t *testing.T) {
	a := newAsker(t, 35*time.Millisecond)
	for after := time.Duration(0); after < 24*time.Hour && len(a.asked) < 200; {
		a.Read()
		a.drain(after)
		after = a.reads.due() - a.now
	}
	require.Less(t, len(a.asked), 200)
}

func TestRoundsOfNearMembersNeverOverlap(t *testing.T) {
	a := newAsker(t, time.Millisecond)
	a.Read()
	a.drain(-50 * time.Millisecond)
	a.answer(t, a.asked[0], 10) // a round under load
	for _, after := range []time.Duration{0, 100 * time.Millisecond} {
		a.Read()
		a.drain(after)
	}
	require.Len(t, a.asked, 2)
	a.answer(t, a.asked[1], 20)
	a.drain(0)
	require.Len(t, a.asked, 3)
}

func TestRoundsOverlapWhenADistantLeaderFollowsANearOne(t *testing.T) {
	a := newAsker(t, time.Millisecond)
	s := a.raw.BasicStatus()
	require.NoError(t, a.Receive(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(),
		From: new(1 + 2 + 3 - s.ID - s.Lead), To: &s.ID, Term: new(a.Term() + 1)}))
	a.drain(0)
	a.Read()
	a.drain(-35 * time.Millisecond)
	a.answer(t, a.asked[len(a.asked)-1], 10)
	a.asked = nil
	for _, after := range []time.Duration{0, minReadGap} {
		a.Read()
		a.drain(after)
	}
	require.Len(t, a.asked, 2)
}
