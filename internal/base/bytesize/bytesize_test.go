package bytesize

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/spf13/pflag"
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

func TestAFlagTakesEachValueOfAnIntFlag(t *testing.T) {
	for _, text := range []string{"0", "+7", "-7", "010", "0o17", "0b11", "0x1B", "1_000",
		"2147483647"} {
		var flags pflag.FlagSet
		want, got := flags.Int("n", 0, ""), 0
		require.NoError(t, flags.Set("n", text))
		require.NoError(t, NewFlag(&got).Set(text))
		require.Equal(t, *want, got, text)
	}
}

// The web console reads sizes by the same rules: console/test/figures.test.mjs uses this file, too.
func TestTheSizesOfTheConsole(t *testing.T) {
	file, err := os.ReadFile("testdata/sizes.json")
	require.NoError(t, err)
	var sizes struct {
		Valid   map[string]int64
		Invalid []string
	}
	require.NoError(t, json.Unmarshal(file, &sizes))
	require.NotEmpty(t, sizes.Valid)
	var n int64
	for text, want := range sizes.Valid {
		require.NoError(t, NewFlag(&n).Set(text), text)
		require.Equal(t, want, n, text)
	}
	for _, text := range sizes.Invalid {
		require.Error(t, NewFlag(&n).Set(text), text)
	}
}
