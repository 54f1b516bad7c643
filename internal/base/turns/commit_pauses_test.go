package turns

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// busyTrip is a trip in a log that is far from quiet. Its entries arrive in equal batches.
type busyTrip struct {
	batches        int
	cost           int64         // of each batch
	pause, applier time.Duration // for each batch
	ownSyncs       []time.Duration
}

func (b busyTrip) run(l *Log) {
	now, x := time.Hour, call("modest", "", Change)
	l.Add(x)
	l.Sent(now, x)
	for _, took := range b.ownSyncs {
		l.Synced(Sync{Entries: 1000, Bytes: 100 * quiet, Took: took})
	}
	for i := range b.batches {
		if i == b.batches-1 {
			l.Done(x)
		}
		now += b.pause
		l.Worked(b.applier)
		l.Applied(now, 100, b.cost-100*Change)
	}
}

func TestPausesShowTheDisksOfOthersInABusyLog(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		trip busyTrip
		sync time.Duration
	}{
		"slow disks":     {busyTrip{2, quiet, 320 * ms, 0, nil}, 300 * ms},
		"and some work":  {busyTrip{2, quiet, 320 * ms, 10 * ms, nil}, 260 * ms},
		"only work":      {busyTrip{2, quiet, 320 * ms, 80 * ms, nil}, 0},
		"large batches":  {busyTrip{2, 32 * quiet, 320 * ms, 0, nil}, 0},
		"a narrow link":  {busyTrip{32, quiet / 4, 20 * ms, 0, nil}, 0},
		"equal disks":    {busyTrip{2, quiet, 320 * ms, 0, []time.Duration{300 * ms, 0}}, 0},
		"a quicker disk": {busyTrip{2, quiet, 320 * ms, 0, []time.Duration{100 * ms}}, 200 * ms},
	} {
		l := new(NewLog(1 << 40))
		c.trip.run(l)
		require.Equal(t, Slack+syncsPerTrip*c.sync, l.target(), name)
		busyTrip{2, quiet, ms, 0, nil}.run(l)
		require.Equal(t, Slack, l.target(), "%s: a stall must not outlast its trip", name)
	}
}

// The quorum can commit a write before the next sync of this member has ended.
func TestTheSyncBeforeATripExplainsItsPauses(t *testing.T) {
	l := new(NewLog(1 << 40))
	l.Synced(Sync{Entries: 1000, Bytes: 100 * quiet, Took: time.Second})
	busyTrip{2, quiet, time.Second, 0, nil}.run(l)
	require.Equal(t, Slack, l.target())
}

func TestTheDisksOfOthersAddToTheOwnLatency(t *testing.T) {
	l := new(NewLog(1 << 40))
	for range 2 {
		l.Synced(Sync{Entries: 1, Took: time.Second / 2})
	}
	busyTrip{2, quiet, time.Second + 2*Slack, 0, nil}.run(l)
	require.Equal(t, Slack+syncsPerTrip*time.Second, l.target())
}
