package words

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShellWord(t *testing.T) {
	require.Equal(t, "https://a:1", ShellWord("https://a:1"))
	require.Equal(t, `'ann'\''s $files'`, ShellWord("ann's $files"))
}
