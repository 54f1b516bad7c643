package changemark

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheBytesOfVersion1(t *testing.T) {
	const field = "\xd2\x3e\x181 apply 00000000c0ffee01"
	mark := Mark{ID: 0xc0ffee01, Command: Apply}
	require.Equal(t, field, string(mark.Append(nil)))
	found, ok := Find([]byte("\x0a\x01k" + field))
	require.True(t, ok)
	require.Equal(t, mark, found)
}

func TestOtherTextsAreNoMarks(t *testing.T) {
	for _, text := range []string{"", "2 apply 00000000c0ffee01", "1 apply c0ffee01",
		"1  00000000c0ffee01", "1 Apply 00000000c0ffee01", "1 a\x1b 00000000c0ffee01",
		"1 aaaaaaaaaaaaaaaaa 00000000c0ffee01", "1 apply 00000000c0ffee01 "} {
		_, ok := Parse(text)
		require.False(t, ok, "%q", text)
	}
}

func FuzzFind(f *testing.F) {
	f.Add(New(Load).Append(nil))
	f.Fuzz(func(t *testing.T, fields []byte) {
		if mark, ok := Find(fields); ok {
			again, _ := Find(mark.Append(nil))
			require.Equal(t, mark, again)
		}
	})
}
