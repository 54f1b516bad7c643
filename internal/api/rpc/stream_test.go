package rpc

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRoomGrowsWithTheBytesThatHaveCome(t *testing.T) {
	for _, c := range []struct {
		announced  uint32
		have, want int
	}{
		{100, 105, 105},
		{28_000, 16_384, 28_005},
		{99_995, 16_384, 25_000},
		{99_995, 32_768, 50_000},
		{99_995, 65_536, 100_000},
		{math.MaxUint32, 5, 9},
	} {
		first := binary.BigEndian.AppendUint32([]byte{0}, c.announced)
		require.Equal(t, c.want, roomFor(first, c.have), "%+v", c)
	}
	require.Zero(t, roomFor([]byte{0, 1}, 2), "the size is not known yet")
}
