package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelpOfSecretNewWritesNoFile(t *testing.T) {
	t.Chdir(t.TempDir())
	var out strings.Builder
	require.Zero(t, secret([]string{"new", "--help"}, &out, &out))
	require.Equal(t, secretUsage, out.String())
	require.NoFileExists(t, "--help")
}
