package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
)

func TestQuotaAndItsAlarm(t *testing.T) {
	s, v := newShared(&Config{ID: 7,
		Settings: Settings{QuotaBytes: 1000, MaxRequestBytes: 900}}), &machine.View{}
	s.Measured(700)
	require.True(t, s.fits(299))
	require.False(t, s.fits(300))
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
		require.Equal(t, Room{Full: true}, s.CheckSpace(1, v, nil), "without an alarm")
		require.True(t, s.MeasuredDisk(Disk{reserve + 100, total}))
		require.Zero(t, s.CheckSpace(1, v, nil))
		require.False(t, s.SpendDisk(50))
		require.True(t, s.SpendDisk(1))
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
	require.Zero(t, s.CheckSpace(0, v, nil))
	room := s.CheckSpace(1, v, func() {})
	require.True(t, room.Full)
	require.Zero(t, s.CheckSpace(1, v, func() { s.Measured(0) }), "space has become free")
	v.Alarms = []machine.Alarm{{Member: 8, Type: room.Alarm.Alarm}}
	require.Equal(t, Room{Alarmed: true}, s.CheckSpace(1, v, nil), "the alarm of any member counts")
}
