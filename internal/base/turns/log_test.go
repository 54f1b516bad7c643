package turns

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// cluster is a model of a log that takes idle for each trip, and works off rate bytes in a second.
// Each member has a client that always has calls waiting.
type cluster struct {
	members []*Log
	idle    time.Duration
	rate    int64
	cost    int64
	now     time.Duration
	// applying is the percentage of the work that the applier does.
	applying time.Duration
}

func newCluster(members int, idle time.Duration, rate, cost int64) *cluster {
	c := &cluster{idle: idle, rate: rate, cost: cost}
	for range members {
		c.members = append(c.members, new(NewLog(1<<40)))
	}
	return c
}

// trips returns the duration of the last of n trips, and the part of the rate that it has used.
func (c *cluster) trips(n int) (took time.Duration, used float64) {
	for range n {
		sent, entries := make([][]*Call, len(c.members)), 0
		for i, l := range c.members {
			for x := l.Next(); x != nil; x = l.Next() {
				sent[i] = append(sent[i], x)
			}
			for x := call("a", "", c.cost); l.Add(x) == Start; x = call("a", "", c.cost) {
				sent[i] = append(sent[i], x)
			}
			l.Sent(c.now, sent[i][len(sent[i])-1])
			entries += len(sent[i])
		}
		work := time.Duration(int64(entries) * c.cost * int64(time.Second) / c.rate)
		took = c.idle + work
		c.now, used = c.now+took, float64(work)/float64(took)
		for i, l := range c.members {
			for _, x := range sent[i] {
				l.Done(x)
			}
			l.Worked(work * c.applying / 100)
			l.Applied(c.now, entries, int64(entries)*(c.cost-Change))
		}
	}
	return took, used
}

func TestTheWindowIsWhatTheLogFinishesSoon(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]*cluster{
		"one member":         newCluster(1, 2*ms, 20e6, 2000),
		"five members":       newCluster(5, 2*ms, 20e6, 2000),
		"distant members":    newCluster(3, 70*ms, 20e6, 2000),
		"slow disks":         newCluster(3, 1200*ms, 20e6, 20_000),
		"large, and distant": newCluster(1, 200*ms, 50e6, 1e6),
	} {
		t.Run(name, func(t *testing.T) {
			took, used := c.trips(200)
			require.LessOrEqual(t, took, max(2*c.idle+2*Slack, 4*c.idle), "also after a long time")
			require.Greater(t, used, 0.4)
		})
	}
}

func TestTheWindowFollowsTheDisk(t *testing.T) {
	c := newCluster(3, time.Millisecond, 20e6, 2000)
	c.trips(10)
	c.idle = 300 * time.Millisecond
	_, used := c.trips(20)
	require.Greater(t, used, 0.4)
	c.idle, c.members[0].idle = time.Millisecond, time.Second
	for _, l := range c.members { // a pause of the clients
		x := l.Next()
		l.Sent(c.now, x)
		l.Done(x)
		l.Applied(c.now+c.idle, 1, 0)
	}
	took, _ := c.trips(20)
	require.LessOrEqual(t, took, 2*Slack)
}

// besideOthers lets one member write while others keep the log busy. It returns the duration of the
// last trip, and the number of writes in it.
func besideOthers(l *Log, idle, reported time.Duration) (took time.Duration, writes int) {
	const cost, perWrite, ofOthers = 2000, 100 * time.Microsecond, 2 * quiet
	var now time.Duration
	for range 50 {
		var sent []*Call
		for x := l.Next(); x != nil; x = l.Next() {
			sent = append(sent, x)
		}
		for x := call("a", "", cost); l.Add(x) == Start; x = call("a", "", cost) {
			sent = append(sent, x)
		}
		l.Apart(reported)
		l.Sent(now, sent[len(sent)-1])
		writes = len(sent)
		took = idle + time.Duration(writes)*perWrite
		now += took
		for _, x := range sent {
			l.Done(x)
		}
		l.Applied(now, writes+1, int64(writes)*(cost-Change)+ofOthers)
	}
	return took, writes
}

func TestADistantMemberGetsLargeBatchesBesideABusyLeader(t *testing.T) {
	const far = 70 * time.Millisecond
	took, writes := besideOthers(new(NewLog(1<<40)), far, far)
	require.Greater(t, writes, 700, "as many as the log finishes in one more trip")
	require.LessOrEqual(t, took, 2*far+2*Slack)
}

func TestASlowReadIsNoDistance(t *testing.T) {
	took, _ := besideOthers(new(NewLog(1<<40)), time.Millisecond, time.Second)
	require.LessOrEqual(t, took, 5*Slack)
}

// One large call of each member is more than quiet, but no smaller window can shorten its trip.
func TestLargeValuesOnAllMembersDoNotHideTheLatency(t *testing.T) {
	_, used := newCluster(3, 200*time.Millisecond, 50e6, 500_000).trips(50)
	require.Greater(t, used, 0.4)
}

// Few entries with a long trip look like the slow disks of other members, but for the applier.
func TestExpensiveCallsAreNoLatency(t *testing.T) {
	c := newCluster(3, time.Millisecond, 10e6, 800_000)
	c.applying = 30
	first, _ := c.trips(1)
	took, _ := c.trips(50)
	require.Equal(t, first, took, "each member still sends one call at a time")

	l := c.members[0]
	l.wait = time.Second // as after a stall
	c.trips(1)
	require.Zero(t, l.wait)
	for range 2 {
		l.Synced(Sync{Entries: 1, Bytes: c.cost, Took: took / 10})
	}
	require.EqualValues(t, minWindow, l.Window, "the syncs are not what takes the time")
}

func TestSomeWorkDoesNotHideTheLatency(t *testing.T) {
	c := newCluster(3, 200*time.Millisecond, 50e6, 500_000)
	c.applying = 100 / stages
	_, used := c.trips(50)
	require.Greater(t, used, 0.4)
}

// oneTrip times a small write. Meanwhile the log applies entries of the given cost in all, and the
// applier reports each of its parts.
func oneTrip(l *Log, took time.Duration, entries int, cost int64, parts ...time.Duration) {
	x := call("modest", "", Change)
	l.Add(x)
	l.Sent(0, x)
	for _, part := range parts {
		l.Worked(part)
	}
	l.Done(x)
	l.Applied(took, entries, cost-int64(entries)*Change)
}

func TestAllPartsOfTheApplierAreWork(t *testing.T) {
	const took, half = time.Second, time.Second / stages / 2
	l := new(NewLog(1 << 40))
	oneTrip(l, took, 3, 2*quiet, half, half)
	require.Equal(t, Slack, l.target())
}

func TestWorkAndSizeTogetherExplainATrip(t *testing.T) {
	l := new(NewLog(1 << 40))
	oneTrip(l, 20*Slack, 3, 10*quiet, 10*Slack/stages)
	require.Equal(t, Slack, l.target())
}

func TestManySmallWritesShowTheDisksOfOthers(t *testing.T) {
	const sync = 300 * time.Millisecond
	l := new(NewLog(1 << 40))
	oneTrip(l, sync+2*Slack, 10*quietEntries, quiet)
	require.Equal(t, Slack+syncsPerTrip*sync, l.target())
}

func TestLargeValuesShowAShortWait(t *testing.T) {
	l := new(NewLog(1 << 40))
	oneTrip(l, 3*Slack, 3, 2*quiet) // their size explains two thirds
	require.EqualValues(t, firstWindow, l.Window)
}

func TestTheDistanceIsNoSync(t *testing.T) {
	const far = 70 * time.Millisecond
	l := new(NewLog(1 << 40))
	l.Apart(far)
	oneTrip(l, far, 1, Change)
	require.Equal(t, Slack+2*far, l.target())
}

// Otherwise a noisy client would find the largest window after each calm period.
func TestTripsWidenTheWindowOnlyWhileCallsWait(t *testing.T) {
	l := new(NewLog(1 << 40))
	oneTrip(l, time.Millisecond, 1, Change)
	require.EqualValues(t, firstWindow, l.Window)
}
