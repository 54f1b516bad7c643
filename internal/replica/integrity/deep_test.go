package integrity

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// lead lets a leader compare for a time, and returns when it has read its own data.
func lead(c *Checker, from, to time.Duration, silent cluster.ID) (reads []time.Duration) {
	for now := from; now < to; now += time.Minute {
		c.CompareRegularly(now, true)
		for open := c.Polls.Unsent(nil); len(open) > 0; open = c.Polls.Unsent(open[1:]) {
			a := poll.Reply{Question: open[0]}
			a.Digest, _ = c.Self().View.DigestReport(a.Since, a.Index)
			if a.To == silent {
				a.Err = wire.ErrCompacted
			}
			if a.To == c.cfg.ID && a.CompactRev > 0 {
				reads = append(reads, now)
			}
			c.Polls.Replied(now, a)
		}
	}
	return reads
}

func amongCairns(t *testing.T) (*Checker, *Self) {
	c, me := besideEtcd(t, Config{CompareEvery: time.Minute})
	me.View = withLearner(t, 0, false)
	me.Peers = []roster.Peer{{ID: 2, Cairn: true, Active: true, Level: wire.CurrentLevel},
		{ID: 3, Cairn: true, Active: true, Level: wire.CurrentLevel}}
	return c, me
}

func TestThePaceOfDeepChecksFollowsTheSize(t *testing.T) {
	for size, every := range map[int64]time.Duration{0: 55 * time.Minute, 1 << 30: 55 * time.Minute,
		4 << 30: 220 * time.Minute, 1 << 50: 12 * time.Hour} {
		for _, alone := range []bool{false, true} {
			c, me := amongCairns(t)
			me.InUse, me.Alone = size, alone
			require.Equal(t, []time.Duration{every, 2 * every}, lead(c, 0, 3*every, 0))
		}
	}
}

func TestAMemberThatStaysIncomparableIsReported(t *testing.T) {
	c, me := amongCairns(t)
	lead(c, 0, 3*time.Minute, 3)
	require.Nil(t, c.Incomparable())
	require.Len(t, lead(c, 3*time.Minute, 100*time.Minute, 3), maxMisses)
	require.Equal(t, []cluster.ID{3}, c.Incomparable().Members)

	lead(c, 100*time.Minute, 2*time.Hour, 0)
	require.Nil(t, c.Incomparable())

	me.Peers[1].Active = false
	require.Len(t, lead(c, 2*time.Hour, 3*time.Hour, 3), 1)
	require.Nil(t, c.Incomparable(), "it is reported as down")
}

func TestATieOfHashesWaitsForAConnectedMember(t *testing.T) {
	c, me := amongCairns(t)
	me.Peers[0].Cairn, me.Peers[1].Cairn = false, false // so they are not asked for digests
	alarms := 0
	c.Propose = func(uint64, *pb.AlarmRequest) { alarms++ }
	for try := range time.Duration(maxMisses) {
		require.Zero(t, alarms)
		c.CompareAtStart(try * time.Hour)
		respond(c, try*time.Hour, [3]uint32{7, 8, down})
	}
	require.Equal(t, 1, alarms)
}

func TestASingleMemberObeysThePaceOfTheOperator(t *testing.T) {
	c, me := amongCairns(t)
	c.cfg.CheckEvery, me.Alone = 2*time.Minute, true
	require.Equal(t, []time.Duration{2 * time.Minute, 4 * time.Minute},
		lead(c, 0, 5*time.Minute, 0))
}

func TestTheTimeBeforeAStartCountsForTheDeepCheck(t *testing.T) {
	for every, first := range map[time.Duration]time.Duration{
		0: 15 * time.Minute, 45 * time.Minute: 5 * time.Minute, time.Minute: 0,
	} {
		for _, alone := range []bool{false, true} {
			c, me := amongCairns(t)
			me.Alone, c.cfg.CheckEvery, c.cfg.SinceDeepCheck = alone, every, 40*time.Minute
			c = NewChecker(c.cfg, c.Member)
			require.Equal(t, first, lead(c, 0, time.Hour, 0)[0])
		}
	}
}
