package bytesize

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFlagTakesNumbersAndSizes(t *testing.T) {
	var n int64
	for text, want := range map[string]int64{"50MB": 50e6, "1.5 GiB": 3 << 29, "2kb": 2000,
		"9007199254740993": 1<<53 + 1, "0x10": 16, "-1": -1} {
		require.NoError(t, NewFlag(&n).Set(text), text)
		require.Equal(t, want, n, text)
	}
	for _, text := range []string{"", "MB", "1,5GB", "-1MB", "9EiB", "50 apples"} {
		require.ErrorContains(t, NewFlag(&n).Set(text), "such as 512MiB", text)
	}
}
