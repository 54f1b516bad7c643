package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestQuotaAndItsAlarm(t *testing.T) {
	s, v := newShared(&Config{ID: 7,
		Settings: Settings{QuotaBytes: 1000, MaxRequestBytes: 900}}), &machine.View{}
	s.Measured(700)
	require.True(t, s.Fits(299))
	require.False(t, s.Fits(300))
	require.Nil(t, s.noSpaceAlarm(v), "more than a quarter is free")
	s.Measured(750)
	alarm := s.noSpaceAlarm(v)
	require.EqualValues(t, 7, alarm.GetMemberID())
	v.Alarms = []machine.Alarm{{Member: 7, Type: alarm.Alarm}}
	require.Nil(t, s.noSpaceAlarm(v), "it is raised already")
}

func TestTheDiskKeepsAReserve(t *testing.T) {
	s, v := newShared(&Config{}), &machine.View{}
	for total, reserve := range map[uint64]uint64{1 << 40: 128 << 20, 128 << 20: 16 << 20} {
		require.True(t, s.MeasuredDisk(Disk{reserve - 1, total}))
		require.False(t, s.MeasuredDisk(Disk{0, total}), "it was full before")
		require.Equal(t, Verdict{Err: wire.ErrNoSpace}, s.checkSpace(1, v, MeasureDisk), "no alarm")
		require.True(t, s.MeasuredDisk(Disk{reserve + 100, total}))
		require.Zero(t, s.checkSpace(50, v, 0))
		require.Equal(t, Verdict{Needs: MeasureDisk}, s.checkSpace(1, v, 0))
	}
}

func TestEntriesMakeAMeasurementDue(t *testing.T) {
	var m measurement
	require.False(t, m.due(measureBusy-1, 1))
	require.True(t, m.due(measureBusy, 1))
	require.False(t, m.due(measureBusy+measureIdle-1, 1))
	require.True(t, m.due(measureBusy+measureIdle, 1))
}

func TestCheckSpace(t *testing.T) {
	s, v := newShared(&Config{ID: 7, Settings: Settings{QuotaBytes: 1000}}), &machine.View{}
	s.Measured(1000)
	require.Zero(t, s.checkSpace(0, v, 0))
	require.Equal(t, Verdict{Needs: MeasureDatabase}, s.checkSpace(1, v, MeasureDisk))
	full := s.checkSpace(1, v, MeasureDatabase)
	require.Equal(t, wire.ErrNoSpace, full.Err)
	s.Measured(0)
	require.Zero(t, s.checkSpace(1, v, MeasureDatabase), "space has become free")
	v.Alarms = []machine.Alarm{{Member: 8, Type: full.Alarm.Alarm}} // that of any member counts
	require.Equal(t, Verdict{Needs: ReadAlarms}, s.checkSpace(1, v, MeasureDisk))
	require.Equal(t, Verdict{Err: wire.ErrNoSpace}, s.checkSpace(1, v, ReadAlarms))
}

func TestAFullMemberBesideEtcdRefusesWritesWithoutAnAlarm(t *testing.T) {
	s := newShared(&Config{ID: 7, Settings: Settings{QuotaBytes: 1000}})
	s.status.Store(&Status{SparesEtcd: true})
	s.Measured(1000)
	require.Equal(t, Verdict{Err: wire.ErrNoSpace},
		s.checkSpace(1, &machine.View{}, MeasureDatabase))
}
