package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALogOutputMayBeTheURLOfALocalFile(t *testing.T) {
	for output, isValid := range map[string]bool{
		"file:///var/log/a":          true,
		"FILE:///var/log/a":          true,
		"file://localhost/var/log/a": true,
		"file://other/var/log/a":     false,
	} {
		c := Config{LogOutputs: []string{output}}
		require.Equal(t, isValid, c.CheckPaths() == nil, output)
	}
}
