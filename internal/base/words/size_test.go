package words

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSizes(t *testing.T) {
	for bytes, want := range map[int64]string{
		0: "0 B", 9: "9 B", 512: "512 B", 999: "999 B", 1000: "1.0 kB", 2100: "2.1 kB",
		20480: "20 kB", 16384: "16 kB",
		9999: "10 kB", 2147483648: "2.1 GB", 8 << 30: "8.6 GB", 1 << 60: "1.2 EB", -1: "0 B",
	} {
		require.Equal(t, want, Size(bytes))
	}
}
