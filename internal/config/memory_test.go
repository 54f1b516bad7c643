package config

import (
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
