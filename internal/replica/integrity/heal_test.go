package integrity

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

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
	require.NoError(t, h.Database.Found(v.Cluster.Members(), 0, "")) // the sources were restored
	expect(nil, HealRemove, HealFetch, HealRemove, HealDone)
	require.ErrorIs(t, h.Err, errOtherHistory)

	v.Alarms[0].Member = 0 // the operator has to end this alarm
	begin(3)
	expect(nil, HealPause, HealFlush, HealUse, HealReplace, HealCompare, HealDone)
}
