package integrity

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

const down = 0 // in the place of a hash

// besideEtcd returns the checker of a voter. Member 2 is an etcd. Member 3 is a cairn that has not
// said so yet, so it is asked only for hashes.
func besideEtcd(t *testing.T, cfg Config) (*Checker, *Self) {
	c := checker(t, cfg)
	me := c.Self()
	me.View = withLearner(t, 0, true)
	me.Peers = []roster.Peer{{ID: 2, Etcd: true}, {ID: 3}}
	c.Self, c.Report = func() Self { return me }, func(any) {}
	c.Propose = func(_ uint64, a *pb.AlarmRequest) { t.Errorf("it proposes %v", a) }
	return c, &me
}

// respond gives the open questions the hashes of the members 1 to 3.
func respond(c *Checker, now time.Duration, hashes [3]uint32) (asked int) {
	for _, q := range c.Polls.Unsent(nil) {
		asked++
		reply := poll.Reply{Question: q,
			Hash: machine.KVHash{Hash: hashes[q.To-1], CompactRev: q.CompactRev}}
		reply.Digest = digest.Report{Tables: reply.Hash.Hash, Since: q.Since}
		if reply.Hash.Hash == down || q.Kind == poll.AskReached {
			reply.Err = io.EOF
		}
		c.Polls.Replied(now, reply)
	}
	return asked
}

func TestWhoTakesItselfOutBesideEtcd(t *testing.T) {
	for name, x := range map[string]struct {
		hashes         [3]uint32
		differs, again bool
	}{
		"all agree":                {[3]uint32{7, 7, 7}, false, false},
		"this member differs":      {[3]uint32{8, 7, 7}, true, false},
		"the etcd differs":         {[3]uint32{7, 8, 7}, false, false},
		"the other cairn differs":  {[3]uint32{7, 7, 8}, false, false},
		"all differ":               {[3]uint32{7, 8, 9}, true, false},
		"a tie with the etcd":      {[3]uint32{7, 8, down}, true, true},
		"a tie with a cairn":       {[3]uint32{7, down, 8}, false, true},
		"no other member responds": {[3]uint32{7, down, down}, false, true},
	} {
		for _, leadTerm := range []uint64{0, 5} {
			c, me := besideEtcd(t, Config{})
			me.LeadTerm = leadTerm
			c.CompareAtStart(0)
			require.Equal(t, 3, respond(c, 0, x.hashes), name)
			require.Equal(t, x.differs, c.Differs(), name)
			c.CompareAtStart(time.Hour)
			require.Equal(t, x.again, respond(c, time.Hour, x.hashes) > 0, name)
		}
	}
}

func TestOnlyAMajorityEndsAQuarantine(t *testing.T) {
	c, _ := besideEtcd(t, Config{})
	for i, hashes := range [][3]uint32{{7, 8, down}, {7, down, down}, {down, 7, 7}, {7, 8, 7}} {
		now := time.Duration(i) * time.Hour
		c.CompareAtStart(now)
		require.Equal(t, 3, respond(c, now, hashes))
		require.Equal(t, i < 3, c.Differs(), hashes)
	}
}

func TestAFollowerBesideEtcdComparesItsCompactions(t *testing.T) {
	for present, differs := range map[uint32]bool{7: false, 8: true} {
		c, me := besideEtcd(t, Config{CompareEvery: time.Minute})
		me.InUse = 1 // too large for the comparison at the start
		c.CompareAtStart(0)
		c.CompareRegularly(time.Minute, false)
		require.Equal(t, 3, respond(c, time.Minute, [3]uint32{8, 7, 7}))
		require.True(t, c.Differs())
		c.CompareAtStart(time.Minute)
		require.Equal(t, 3, respond(c, time.Minute, [3]uint32{present, 7, 7}))
		require.Equal(t, differs, c.Differs(), "the present data decide")
	}
}

func TestOneCompactionCausesOneQuarantine(t *testing.T) {
	c, _ := besideEtcd(t, Config{CompareEvery: time.Minute})
	c.CompareRegularly(time.Minute, false)
	respond(c, time.Minute, [3]uint32{8, 7, down})
	require.True(t, c.Differs())
	c.CompareAtStart(time.Minute)
	respond(c, time.Minute, [3]uint32{7, 7, down})
	c.CompareRegularly(2*time.Minute, false)
	respond(c, 2*time.Minute, [3]uint32{8, 7, down})
	require.False(t, c.Differs(), "the present data have decided")
}

func TestAQuarantineOutlastsTheLastEtcdUntilThereIsAnAlarm(t *testing.T) {
	c, me := besideEtcd(t, Config{})
	c.CompareAtStart(0)
	respond(c, 0, [3]uint32{8, 7, 7})
	me.Peers = []roster.Peer{{ID: 2, Cairn: true}, {ID: 3, Cairn: true}}
	c.CompareAtStart(time.Hour)
	require.Equal(t, 2, respond(c, time.Hour, [3]uint32{8, 7, down}), "the digests")
	require.True(t, c.Differs(), "a tie raises no alarm")
	alarms := 0
	c.Propose = func(uint64, *pb.AlarmRequest) { alarms++ }
	c.CompareAtStart(2 * time.Hour)
	respond(c, 2*time.Hour, [3]uint32{8, 7, 7})
	require.Equal(t, 1, alarms)
	require.True(t, c.Differs(), "the proposal may get lost")
	c.AlarmsChanged(nil, []machine.Alarm{alarmOf(1)})
	require.False(t, c.Differs())
}

func TestNeitherARestartNorAnotherDatabaseEndsAQuarantine(t *testing.T) {
	c, me := besideEtcd(t, Config{BadData: true})
	me.InUse = 1 // too large for the usual comparison at the start
	require.True(t, c.Differs())
	c.CompareAtStart(0)
	respond(c, 0, [3]uint32{8, 7, 7})
	c.Replaced(true)
	require.True(t, c.Differs())

	c.CompareAtStart(0)
	respond(c, 0, [3]uint32{7, 7, down})
	require.False(t, c.Differs())
}

func TestAnotherRevisionCountsOnlyIfItIsSeenTwice(t *testing.T) {
	c, _ := besideEtcd(t, Config{})
	c.Report = func(e any) { require.Equal(t, []cluster.ID{1}, e.(*DiffersBesideEtcd).Members) }
	c.CompareAtStart(0)
	// This member skips a write between the first two replies.
	for _, newest := range [][3]poll.Newest{{2: poll.Higher}, {1: poll.Higher, 2: poll.Higher}} {
		require.False(t, c.Differs())
		for _, q := range c.Polls.Unsent(nil) {
			c.Polls.Replied(0, poll.Reply{Question: q, Newest: newest[q.To-1]})
		}
	}
	require.True(t, c.Differs())
}

func TestAGuestComparesOnlyAtItsStart(t *testing.T) {
	c, me := besideEtcd(t, Config{CheckEvery: time.Minute})
	me.View = withLearner(t, 1, true)
	c.CompareRegularly(time.Hour, false)
	asked := c.Polls.Unsent(nil)
	require.Len(t, asked, 1)
	require.Equal(t, c.cfg.ID, asked[0].To, "it reads only its own data")
}

func TestTheEtcdDecidesATieOfDigests(t *testing.T) {
	c, me := besideEtcd(t, Config{})
	me.Peers[1].Cairn = true
	c.CompareAtStart(0)
	require.Equal(t, 1, respond(c, 0, [3]uint32{8, 7, 7}), "the digests")
	require.Equal(t, 3, respond(c, 0, [3]uint32{8, 7, 7}), "the keys")
	require.True(t, c.Differs())
}
