package quota

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRoom(t *testing.T) {
	for _, c := range []struct {
		room        Room
		full, ample bool
	}{
		{Room{1100, 100, 799}, false, true},
		{Room{1100, 100, 800}, false, false},
		{Room{1100, 100, 999}, false, false},
		{Room{1100, 100, 1000}, true, false},
		{Room{1000, 900, 599}, false, true},
		{Room{1000, 900, 600}, false, false},
		{Room{1000, 900, 750}, true, false},
		{Room{0, 900, 1 << 40}, false, true},
		{Room{-1, 900, 1 << 40}, false, true},
	} {
		require.Equal(t, c.full, c.room.Full(), "%+v", c.room)
		require.Equal(t, c.ample, c.room.Ample(), "%+v", c.room)
	}
}

func TestWhenTheAlarmIsWithdrawn(t *testing.T) {
	const full, tight, ample = 1000, 900, 100
	type phase struct {
		seconds  int
		inUse    int64
		diskFull bool
	}
	for name, c := range map[string]struct {
		own, inactive bool
		phases        []phase
		want          []int // the seconds of the proposals
		ownAfter      bool
	}{
		"ample room": {own: true, phases: []phase{{5, full, false}, {25, ample, false}},
			want: []int{15, 25}, ownAfter: true},
		"after a restart": {own: true, phases: []phase{{15, ample, false}},
			want: []int{10}, ownAfter: true},
		"little room": {own: true, phases: []phase{{60, tight, false}}, ownAfter: true},
		"a full disk": {own: true, phases: []phase{{30, ample, true}, {10, ample, false}},
			want: []int{40}, ownAfter: true},
		"room comes and goes": {own: true, ownAfter: true,
			phases: []phase{{9, ample, false}, {1, tight, false}, {9, ample, false}}},
		"raised by hand": {phases: []phase{{5, tight, false}, {60, ample, false}}},
		"raised by an older release": {phases: []phase{{1, full, false}, {10, ample, false}},
			want: []int{11}, ownAfter: true},
		"never raised": {own: true, inactive: true, phases: []phase{{10, ample, false}}},
	} {
		t.Run(name, func(t *testing.T) {
			var w Watch
			var got []int
			own, second := c.own, 0
			for _, p := range c.phases {
				for range p.seconds {
					second++
					var withdraw bool
					own, withdraw = w.Observe(time.Duration(second)*time.Second, Facts{
						Room: Room{1100, 100, p.inUse}, DiskFull: p.diskFull, Active: !c.inactive,
						Own: own})
					if withdraw {
						got = append(got, second)
					}
				}
			}
			require.Equal(t, c.want, got)
			require.Equal(t, c.ownAfter, own)
		})
	}
}

func TestASizeWithCompactedRecordsMakesNoAlarmTheMembersOwn(t *testing.T) {
	var w Watch
	own, _ := w.Observe(time.Second, Facts{Room: Room{1100, 100, 1000}, Unweighed: true,
		Active: true})
	require.False(t, own)
}
