package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConfigCheck(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cairn.yaml")
	for _, c := range []struct {
		text, says string
		code       int
	}{
		{"name: [", file, 1},
		{"snapshot-count: many", "snapshot-count", 1},
		{"heartbeat-interval: 900", "election-timeout", 1},
		{"nmae: a", "nmae", 1},
		{"", "is empty", 1},
		{" \n", "is empty", 1},
		{"# name: default\n---\n", "all options have their defaults", 0},
		{"{}", "", 0},
		{"Max-Txn-Ops: 0", "each transaction", 0},
	} {
		require.NoError(t, os.WriteFile(file, []byte(c.text), 0o600))
		var out, errs strings.Builder
		require.Equal(t, c.code, checkConfig([]string{"check", file}, &out, &errs), c.text)
		require.Contains(t, errs.String(), c.says)
		require.Equal(t, c.code == 0, strings.Contains(out.String(), "is valid"), c.text)
	}
}
