package queuecmd

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func allLines(t *testing.T, input io.Reader) (all []line) {
	for l := range readLines(t.Context(), input) {
		all = append(all, l)
	}
	return all
}

func TestLinesAsPeopleSaveThem(t *testing.T) {
	for _, text := range []string{"a\n\n b\n", "a\r\r\n \t\n\ufeff b\n",
		"a\n\n b", "\ufeffa\r\n\r\n b\r\n",
		"\xff\xfea\x00\r\x00\n\x00\n\x00 \x00b\x00"} {
		require.Equal(t, []line{{1, "a\n", nil}, {3, " b\n", nil}},
			allLines(t, strings.NewReader(text)), "%q", text)
	}
}

func TestAListWithOtherSeparatorsGivesNoTask(t *testing.T) {
	for text, want := range map[string]error{"a\x00b\x00": errZeroByte,
		"a name with a\nline feed\x00": errZeroByte, "a\x00\n\x00b\x00\n\x00": errZeroByte,
		"a\rb\r": errCarriageReturn} {
		got := allLines(t, strings.NewReader(text))
		require.Len(t, got, 1, "%q", text)
		require.ErrorIs(t, got[0].err, want)
	}
}

func TestNoPartOfALineBecomesATask(t *testing.T) {
	longest := strings.Repeat("x", maxLineBytes)
	for _, rest := range []string{"x", "x\n", "xxxx\nlast\n"} {
		got := allLines(t, strings.NewReader(longest+"\r\n"+longest+rest))
		require.Len(t, got, 2)
		require.Len(t, got[0].task, maxLineBytes+1)
		require.ErrorContains(t, got[1].err, "line 2 has more than 1.0 MB")
	}

	got := allLines(t, io.MultiReader(strings.NewReader("first\nhalf"),
		iotest.ErrReader(io.ErrClosedPipe)))
	require.Len(t, got, 2)
	require.Equal(t, "first\n", got[0].task)
	require.ErrorIs(t, got[1].err, io.ErrClosedPipe)
}

func TestABatchHasBoundsAndWaitsForNoSlowProducer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		input, producer := io.Pipe()
		defer func() { _ = producer.Close() }()
		lines := readLines(t.Context(), input)
		batchOf := func(text string) int {
			go func() { _, _ = io.WriteString(producer, text) }()
			synctest.Wait()
			return len(nextBatch(t.Context(), lines))
		}
		require.Equal(t, 2, batchOf("a\nb\nhalf of a line"))
		require.Equal(t, batchTasks, batchOf(strings.Repeat("\na", batchTasks+1)))
		require.Equal(t, 3, batchOf(strings.Repeat("\n"+strings.Repeat("x", batchBytes), 2)))
	})
}

func FuzzLines(f *testing.F) {
	f.Add("\ufeffa\r\n\nb")
	f.Fuzz(func(t *testing.T, text string) {
		last := 0
		for _, l := range allLines(t, strings.NewReader(text)) {
			require.Greater(t, l.number, last)
			require.False(t, strings.ContainsAny(strings.TrimSuffix(l.task, "\n"), "\n\r\x00"))
			require.NotEqual(t, l.task == "", l.err == nil)
			last = l.number
		}
	})
}
