package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/words"
)

func TestPatchForWindowsHasNoDoubleQuotes(t *testing.T) {
	require.Equal(t, `'{"a":["b",1]}'`, patchWord(words.POSIX, `{"a":["b",1]}`))
	require.Equal(t, `"--- {'a':['b',1]}"`, patchWord(words.Windows, `{"a":["b",1]}`))
	// Between single quotes, YAML would read these values in another way.
	require.Contains(t, patchWord(words.Windows, `{"a":"b\nc"}`), "quote by hand")
	require.Contains(t, patchWord(words.Windows, `{"a":"b','c':'d"}`), "quote by hand")
}
