package integrity

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

func TestStepsOfAHeal(t *testing.T) {
	entries, err := cluster.BootstrapEntries([]cluster.Member{
		{ID: 1, PeerURLs: []string{"http://a:1"}},
		{ID: 2, PeerURLs: []string{"http://b:1"}},
		{ID: 3, PeerURLs: []string{"http://c:1", "http://c:2"}},
	})
	require.NoError(t, err)
	applied := func(n int) *machine.Machine {
		m, err := machine.Open(machine.Config{}, mem.New())
		require.NoError(t, err)
		require.NoError(t, m.Apply(entries[:n], &machine.Effects{}))
		return m
	}
	v := *applied(3).View()
	v.Alarms = []machine.Alarm{{Member: 1, Type: pb.AlarmType_CORRUPT}}
	var h *Heal
	begin := func(index int) {
		h = NewHeal(HealConfig{ID: 1, Leader: 3, Chunk: 10}, &v)
		h.Database = applied(index)
	}
	// expect ends the present step with err, and all later ones without an error.
	expect := func(err error, steps ...HealStep) {
		t.Helper()
		for _, want := range steps {
			h.Next(&v, err)
			require.Equal(t, want, h.Step)
			err = nil
		}
	}
	broken := errors.New("broken")

	begin(3)
	expect(broken, HealFetch)
	require.Equal(t, "http://c:2", h.Source.URL, "the next URL of the leader")
	expect(nil, HealPause, HealFlush, HealUse, HealReplace, HealCompare, HealEndAlarm, HealDone)
	require.NoError(t, h.Err)

	begin(1)
	expect(nil, HealFollow)
	expect(errGap, HealRemove, HealFetch)
	require.Equal(t, "http://b:1", h.Source.URL, "the next member")

	begin(3)
	h.GiveUp(broken)
	expect(nil, HealRemove, HealDone)

	begin(3)
	expect(nil, HealPause, HealFlush)
	h.GiveUp(broken)
	expect(nil, HealUse, HealReplace, HealDone)
	require.Equal(t, broken, h.Err)

	begin(3)
	expect(nil, HealPause, HealFlush, HealUse)
	expect(broken, HealFail, HealRemove, HealDone)
	require.False(t, h.Paused)

	begin(3)
	require.NoError(t, h.Database.Found(v.Cluster.Members(), machine.Raise{}, ""))
	expect(nil, HealRemove, HealFetch, HealRemove, HealDone)
	require.ErrorIs(t, h.Err, errOtherHistory)

	v.Alarms[0].Member = 0 // the operator has to end this alarm
	begin(3)
	expect(nil, HealPause, HealFlush, HealUse, HealReplace, HealCompare, HealDone)
}

// shortLog has empty entries, and returns up to limit of them at once.
type shortLog struct {
	node.DiskLog
	limit uint64
}

func (l shortLog) Entries(first, last uint64, _ int) (all []*raftpb.Entry, _ error) {
	for index := first; index <= min(last, first+l.limit-1); index++ {
		all = append(all, &raftpb.Entry{Index: new(index), Term: new(uint64(1))})
	}
	return all, nil
}

func TestAHealPausesTheMemberOnlyForItsLastEntries(t *testing.T) {
	v := *newRig(t, Config{}).me.View
	h := NewHeal(HealConfig{ID: 1, Chunk: 10}, &v)
	h.Database = newRig(t, Config{}).m
	for _, c := range []struct {
		member, limit, reaches uint64
	}{
		{20, 99, 13},
		{20, 99, 20},
		{30, 99, 30}, // the member is a whole chunk ahead again
		{40, 7, 37},
		{41, 99, 41}, // the last read was short
	} {
		v.Applied = c.member
		h.Next(&v, nil)
		require.Equal(t, HealFollow, h.Step, "%+v", c)
		entries, err := h.Entries(shortLog{limit: c.limit})
		require.NoError(t, err)
		require.Equal(t, h.Database.Applied()+1, entries[0].GetIndex())
		require.NoError(t, h.Database.Replay(entries))
		require.Equal(t, c.reaches, h.Database.Applied())
	}
	v.Applied = 50
	h.Next(&v, nil)
	require.Equal(t, HealPause, h.Step)
}

func TestAHealTakesNoDataOfACorruptMemberOrItself(t *testing.T) {
	r := newRig(t, Config{})
	r.raise(2)
	sources := healFrom(r.me.View, 1, 2)
	require.Len(t, sources, 1)
	require.EqualValues(t, 3, sources[0].ID)
}

func TestAFailedComparisonSaysThatTheHealHasExchangedTheData(t *testing.T) {
	for _, err := range []error{ErrDataDiffers, ErrNotCompared} {
		h := &Heal{Step: HealCompare, Index: 5}
		h.Next(nil, err)
		require.ErrorIs(t, h.Err, err)
		require.ErrorContains(t, h.Err, "was exchanged at index 5")
	}
}
