package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/manual"
)

// translations returns the English pages that have a Chinese one, which is at the same path in zh.
func translations(t *testing.T) (english []string) {
	for _, pattern := range []string{"zh/*.md", "zh/*/*.md"} {
		chinese, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, chinese)
		for _, page := range chinese {
			// This page compares the commands of both APIs, so it is no translation.
			if page = filepath.ToSlash(page); page != "zh/guide/ctl2.md" {
				english = append(english, strings.TrimPrefix(page, "zh/"))
			}
		}
	}
	return english
}

func textOf(t *testing.T, page string) string {
	b, err := os.ReadFile(page)
	require.NoError(t, err)
	return string(b)
}

// A Chinese page has the commands of the English one, and their output. So tests need to run only
// the English page.
func TestChinesePagesHaveTheSameCommands(t *testing.T) {
	for _, page := range translations(t) {
		english, err := manual.Read(page)
		require.NoError(t, err)
		chinese, err := manual.Read("zh/" + page)
		require.NoError(t, err)
		assert.Equal(t, english, chinese, page)
		// Guides also have blocks that no test runs. In recipes, those are drawings with words.
		if strings.HasPrefix(page, "guide/") {
			assert.Equal(t, fence.FindAllString(textOf(t, page), -1),
				fence.FindAllString(textOf(t, "zh/"+page), -1), page)
		}
	}
}

// A Chinese page sends its reader to an English page only if that page has no translation.
func TestChinesePagesLinkTranslations(t *testing.T) {
	translated := translations(t)
	for _, page := range translated {
		page = "zh/" + page
		_, body, _ := strings.Cut(textOf(t, page), "\n") // the first line links the English page
		for _, m := range link.FindAllStringSubmatch(fence.ReplaceAllString(body, ""), -1) {
			target, _, _ := strings.Cut(m[1], "#")
			target = filepath.ToSlash(filepath.Join(filepath.Dir(page), target))
			assert.NotContains(t, translated, target, "%s: link the Chinese page", page)
		}
	}
}
