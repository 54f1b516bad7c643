//go:build long

package rules

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// compiles reports whether the object file of a package has code of a library.
func compiles(t *testing.T, pkg, library string) bool {
	file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", module+pkg).Output()
	require.NoError(t, err)
	symbols, err := exec.Command("go", "run", "cmd/nm", strings.TrimSpace(string(file))).Output()
	require.NoError(t, err)
	return strings.Contains(string(symbols), " T "+library)
}

// Package ordered says why this matters.
func TestGenericTreesStayInTheirPackages(t *testing.T) {
	for _, c := range []struct{ library, owner string }{
		{"github.com/tidwall/btree", "/internal/state/lease"},
		{"github.com/cockroachdb/pebble", "/internal/storage/engine/pebble"},
	} {
		require.True(t, compiles(t, c.owner, c.library))
		require.False(t, compiles(t, "/internal/server", c.library),
			"a field or a method leads to a type of %s: use an interface or a function", c.library)
	}
}
