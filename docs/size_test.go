package docs

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sizeBudgets are the KB that each part of the manual may have. A page counts for the first part
// whose prefix it has. Without a budget, each change adds a sentence, and none removes one.
var sizeBudgets = []struct {
	prefix string
	kb     int
}{
	{"docs/zh/", 350},
	{"docs/guide/", 300},
	{"docs/cookbook/", 65},
	{"docs/spec/", 115},
	{"docs/decisions/", 95},
	{"docs/format/", 75},
	{"docs/", 90},
	{"bench/", 45},
	{"CHANGELOG.md", 18},
	{"README", 14},
	{"ARCHITECTURE.md", 14},
	{"CONTRIBUTING.md", 7},
}

func TestEachPartOfTheManualKeepsItsBudget(t *testing.T) {
	sizes := make([]int, len(sizeBudgets))
	for _, page := range pages(t) {
		path := filepath.ToSlash(filepath.Join("docs", page))
		for i, part := range sizeBudgets {
			if strings.HasPrefix(path, part.prefix) {
				sizes[i] += len(textOf(t, page))
				break
			}
		}
	}
	for i, part := range sizeBudgets {
		require.Positive(t, sizes[i], "no page has the prefix %q", part.prefix)
		if sizes[i] > part.kb*1000 {
			t.Errorf("the pages with the prefix %q have %d bytes, and a budget of %d KB: delete "+
				"what another page or the program already says", part.prefix, sizes[i], part.kb)
		}
	}
}
