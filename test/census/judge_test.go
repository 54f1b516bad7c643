package census

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const settled = 30 * time.Minute

// twoHours returns a sample for each minute.
func twoHours(kind Kind, count, keys func(minute int64) int64) (samples []Sample) {
	for minute := range int64(120) {
		s := Sample{Age: time.Duration(minute) * time.Minute, Keys: keys(minute)}
		s.Add("member", kind, count(minute))
		samples = append(samples, s)
	}
	return samples
}

func constant(int64) int64 { return 100 }

func TestJudge(t *testing.T) {
	type curve = func(minute int64) int64
	for name, c := range map[string]struct {
		kind  Kind
		count curve
		keys  curve
		grows bool
	}{
		"level":           {Files, constant, constant, false},
		"a table in 20 s": {Files, func(m int64) int64 { return 3 * m }, constant, true},
		"until it has settled": {Files, func(m int64) int64 { return 9 * min(m, 30) }, constant,
			false},
		"rises and falls":  {Files, func(m int64) int64 { return m % 7 * 50 }, constant, false},
		"falls too little": {Files, func(m int64) int64 { return m%10*20 + m }, constant, true},
		"a busy end": {Goroutines, func(m int64) int64 { return 80 + m/105*500 }, constant,
			false},
		"a step that stays": {Goroutines, func(m int64) int64 { return 80 + m/90*20 }, constant,
			true},
		"9 KB for each client": {Heap, func(m int64) int64 { return 70*mib + m*20*9000 }, constant,
			true},
		"follows the keys": {Heap, func(m int64) int64 { return m * 1000 * 300 },
			func(m int64) int64 { return m * 1000 }, false},
		"faster than the keys": {Heap, func(m int64) int64 { return m * 1000 * 3000 },
			func(m int64) int64 { return m * 1000 }, true},
		"below its ceiling": {LogBytes, func(m int64) int64 { return m * 5e6 }, constant, false},
		"above its ceiling": {LogBytes, func(m int64) int64 { return m * 15e6 }, constant, true},
		"steady work":       {DiskCalls, func(m int64) int64 { return m * 500 }, constant, false},
		"more and more work": {StoreCalls, func(m int64) int64 { return m * m * 5 }, constant,
			true},
		"rare work that grows": {Listed, func(m int64) int64 { return (m / 5) * (m / 5) * 50 },
			constant, true},
		"only shown": {Warnings, func(m int64) int64 { return m * m * 5 }, constant, false},
	} {
		t.Run(name, func(t *testing.T) {
			verdict, err := Judge(twoHours(c.kind, c.count, c.keys), settled)
			require.NoError(t, err)
			if c.grows {
				require.ErrorContains(t, verdict.Err(), "member: "+string(c.kind))
				require.Contains(t, verdict.String(), "GROWS")
			} else {
				require.NoError(t, verdict.Err())
			}
		})
	}
}

func TestWorkMayMoveWithTheLeader(t *testing.T) {
	samples := twoHours(Goroutines, func(m int64) int64 { return 80 + m/70*50 }, constant)
	for i := range samples {
		samples[i].Add("member", Goroutines, 130-int64(i)/70*50)
	}
	verdict, err := Judge(samples, settled)
	require.NoError(t, err)
	require.NoError(t, verdict.Err())
}

func TestWhatWasNotCountedIsNotLevel(t *testing.T) {
	samples := twoHours(Files, constant, constant)
	for _, late := range []time.Duration{110 * time.Minute, 3 * time.Hour} {
		_, err := Judge(samples, late)
		require.ErrorContains(t, err, "needs 12 samples")
	}
	samples[100].Counts = nil
	_, err := Judge(samples, settled)
	require.ErrorContains(t, err, "not counted")

	_, err = Judge(twoHours("locks", constant, constant), settled)
	require.ErrorContains(t, err, "has no limit")
	_, err = Judge(twoHours(DiskCalls, func(m int64) int64 { return m % 50 }, constant), settled)
	require.ErrorContains(t, err, "the total falls")
}
