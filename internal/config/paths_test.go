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

func TestAnArchiveWithTheSyntaxOfItsFileIsRefused(t *testing.T) {
	for url, want := range map[string]string{
		`"/mnt/shared"`:        "has quotes",
		`"s3://bucket/prod"`:   "has quotes",
		"s3://bucket/prod\r":   "has a carriage return",
		"s3://bucket/a # prod": "has a comment",
		"file://~/archive":     "begins with ~",
	} {
		require.ErrorContains(t, checkArchiveURL(url), "--archive "+want, url)
	}
	require.NoError(t, checkArchiveURL("s3://bucket/~old/prod"))
}
