package client

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func FuzzATableReturnsTheStringThatWasPut(f *testing.F) {
	for _, s := range []string{"hello", "10", "", " true ", "null", `"x"`, "{", "[::1]:80", "\xff",
		"\"\xff\"", "1e999"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		stored, err := defaultCodec[any]{}.Encode(s)
		require.NoError(t, err)
		got, err := defaultCodec[any]{}.Decode(stored)
		require.NoError(t, err)
		require.Equal(t, s, got)

		stored, err = defaultCodec[string]{}.Encode(s)
		require.NoError(t, err)
		require.Equal(t, s, string(stored))
	})
}

// Programs of different releases share these values.
func TestStoredValuesOfATableOfAny(t *testing.T) {
	var codec defaultCodec[any]
	for stored, value := range map[string]any{
		"hello": "hello", "10": 10.0, `"10"`: "10", "null": nil,
		`{"a":true}`: map[string]any{"a": true},
	} {
		got, err := codec.Decode([]byte(stored))
		require.NoError(t, err)
		require.Equal(t, value, got)
		text, err := codec.Encode(value)
		require.NoError(t, err)
		require.Equal(t, stored, string(text))
	}
	_, err := codec.Decode([]byte("{level: debug}"))
	require.Error(t, err, "a cache keeps its last good value")
	_, err = defaultCodec[int]{}.Decode([]byte("hello"))
	require.Error(t, err)
}
