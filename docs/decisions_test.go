package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIndexNamesAllDecisions(t *testing.T) {
	index, err := os.ReadFile("decisions/README.md")
	require.NoError(t, err)
	decisions, err := filepath.Glob("decisions/[0-9]*.md")
	require.NoError(t, err)
	require.NotEmpty(t, decisions)
	for _, page := range decisions {
		if name := filepath.Base(page); !strings.Contains(string(index), "("+name+")") {
			t.Errorf("add %s to docs/decisions/README.md", name)
		}
	}
}
