package config

import (
	"math"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/stretchr/testify/require"
)

func TestDefaultMemoryLimit(t *testing.T) {
	none := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	machine := memlimit.Limit(16 << 30)
	require.Equal(t, int64(12<<30), defaultMemoryLimit(machine, memlimit.Limit(12<<30)))
	require.Equal(t, int64(8<<30), defaultMemoryLimit(machine, memlimit.Limit(1<<40)))
	require.Equal(t, int64(8<<30), defaultMemoryLimit(machine, none))
	require.Equal(t, int64(2<<30), defaultMemoryLimit(none, none))
}

func TestIndexMemory(t *testing.T) {
	const mib = 1 << 20
	machine, container := memlimit.Limit(16<<30), memlimit.Limit(1<<30)
	for name, c := range map[string]struct {
		limit           int64
		machine, cgroup memlimit.Provider
		planned, most   int64 // in MiB
	}{
		"the whole machine counts":   {0, machine, noLimit, 10144, 10144},
		"a container":                {0, machine, container, 544, 544},
		"a tiny container":           {0, machine, memlimit.Limit(128 * mib), 32, 32},
		"the flag":                   {256 * mib, machine, container, 64, 544},
		"a flag above the container": {8 << 30, machine, container, 544, 544},
		"only the flag is known":     {256 * mib, noLimit, noLimit, 64, 0},
		"nothing is known":           {0, noLimit, noLimit, 0, 0},
	} {
		planned, most := indexMemory(c.limit, c.machine, c.cgroup)
		require.Equal(t, []int64{c.planned * mib, c.most * mib}, []int64{planned, most}, name)
	}
}

func TestGOMEMLIMITBoundsOnlyTheDefault(t *testing.T) {
	require.EqualValues(t, 1<<30, withinGoLimit(8<<30, 1<<30))
	require.EqualValues(t, 8<<30, withinGoLimit(8<<30, math.MaxInt64))
	require.EqualValues(t, minMemoryLimit, withinGoLimit(8<<30, 0))
	require.EqualValues(t, 128<<20, withinGoLimit(128<<20, 100<<20), "a small container")

	unchanged := goMemoryLimit
	t.Cleanup(func() { goMemoryLimit = unchanged })
	goMemoryLimit = minMemoryLimit
	byDefault, usual, tooLarge := &Config{}, &Config{MemoryLimit: 300 << 20},
		&Config{MemoryLimit: 4 << 30}
	require.EqualValues(t, minMemoryLimit, byDefault.Memory())
	require.EqualValues(t, 4<<30, tooLarge.Memory())
	require.Empty(t, GoLimitWarning(byDefault)+GoLimitWarning(usual))
	require.Contains(t, GoLimitWarning(tooLarge), "is 256 MiB, but the member plans with 4.0 GiB")
}
