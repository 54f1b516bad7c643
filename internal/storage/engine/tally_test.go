package engine

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestATallyHasFewPartsAndLosesNothing(t *testing.T) {
	const records, size = 3000, 50_000
	var tally Tally
	key, value := make([]byte, 8), make([]byte, size-8)
	for n := range uint64(records) {
		binary.BigEndian.PutUint64(key, n)
		tally.Add(key, value, n%3 == 0)
		require.LessOrEqual(t, len(tally.Parts), maxTallyParts)
	}
	require.Greater(t, len(tally.Parts), maxTallyParts/2)
	var counted int64
	for _, part := range tally.Parts {
		counted += part.Records
		require.EqualValues(t, binary.BigEndian.Uint64(part.Last)/3+1, counted)
		require.Equal(t, part.Records*size, part.Bytes)
	}
	require.EqualValues(t, records/3, counted)
}
