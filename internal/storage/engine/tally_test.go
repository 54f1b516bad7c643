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

func TestATallyStaysFineWhileItsRecordsAreReplaced(t *testing.T) {
	const live = 100
	tally, value := new(Tally), make([]byte, minTallyPart)
	key := func(n int) []byte { return []byte{byte(n >> 8), byte(n)} }
	for n := range 20 * maxTallyParts {
		tally.Add(key(n), value, true)
		if n >= live {
			tally.Remove(key(n-live), 2+minTallyPart)
		}
		tally = tally.Copy()
	}
	require.Len(t, tally.Parts, live)
}
