package snapshot

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// lettered returns an engine with a record and a lease for each letter. A capital letter stands for
// the same key with another last byte in its value.
func lettered(t testing.TB, letters string, size int) *mem.Engine {
	e := mem.New()
	b := e.NewBatch()
	for _, c := range []byte(letters) {
		key := bytes.ToLower([]byte{c})
		b.Set(engine.Key, key, append(make([]byte, size), c))
		b.Set(engine.Lease, key, []byte{c})
	}
	require.NoError(t, e.Commit(b))
	return e
}

func resumedStream(t testing.TB, e engine.Engine, at string) []byte {
	var out bytes.Buffer
	require.NoError(t, writeStream(&out, e.View(), []byte(at)))
	return out.Bytes()
}

func TestResumedStream(t *testing.T) {
	const size = 10_000
	for _, tc := range []struct {
		name     string
		receiver string
		sender   string
		sent     int // whole records
		err      error
	}{
		{"the same snapshot", "abc", "abcde", 2, nil},
		{"a compaction since", "abc", "be", 1, nil},
		{"all is compacted", "abc", "e", 1, nil},
		{"the sender is behind", "abc", "ab", 0, nil},
		{"the progress is old", "abcDf", "abcde", 2, nil},
		{"a value differs", "aBc", "abcde", 2, errMismatch},
		{"a record is missing", "ac", "abcde", 2, errMismatch},
		{"the last record is missing", "ab", "abcde", 2, errMismatch},
		{"nothing is left", "", "abcde", 2, errMismatch},
	} {
		t.Run(tc.name, func(t *testing.T) {
			from, to := lettered(t, tc.sender, size), lettered(t, tc.receiver, size)
			stream := resumedStream(t, from, "c\x00")
			require.Equal(t, tc.sent, len(stream)/size)
			require.ErrorIs(t, loadStream(t, stream, to), tc.err)
			if tc.err == nil {
				require.True(t, bytes.Equal(streamOf(t, from), streamOf(t, to.Crash())))
			}
		})
	}
}

func TestMuchGarbageIsNotKept(t *testing.T) {
	stream := resumedStream(t, lettered(t, "cd", fewDropped), "d")
	require.ErrorIs(t, loadStream(t, stream, lettered(t, "abc", fewDropped)), errCompacted)
}

func TestAnInterruptedResumptionLosesNothing(t *testing.T) {
	from := lettered(t, "bcde", 10)
	stream := resumedStream(t, from, "c\x00")
	for n := range stream {
		to := lettered(t, "abc", 10)
		require.ErrorIs(t, loadStream(t, stream[:n], to), ErrInterrupted, "cut at %d", n)
		require.NoError(t, loadStream(t, stream, to), "cut at %d", n)
		require.Equal(t, streamOf(t, from), streamOf(t, to))
	}
}

func TestProgressIsDurable(t *testing.T) {
	from, to := lettered(t, "abcdefg", blockSize), mem.New()
	in := streamReader{ctx: t.Context(), part: 2 * blockSize,
		r: bytes.NewReader(streamOf(t, from)[:6*blockSize])}
	var told []string
	require.ErrorIs(t, in.load(to, func(next []byte) error {
		told = append(told, string(next))
		return nil
	}), ErrInterrupted)
	require.Equal(t, []string{"b\x00", "d\x00", "e\x00"}, told)
	require.NoError(t, loadStream(t, resumedStream(t, from, told[2]), to.Crash()))
}
