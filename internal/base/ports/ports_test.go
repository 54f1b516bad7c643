package ports

import (
	"net"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestBlock listens on each port of a block.
func TestBlock(t *testing.T) {
	first, err := Block(15)
	require.NoError(t, err)
	for i := range 15 {
		l, err := net.Listen("tcp", "localhost:"+strconv.Itoa(first+i))
		require.NoError(t, err)
		require.NoError(t, l.Close())
	}
}
