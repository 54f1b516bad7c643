package flags

import (
	"flag"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
)

var update = flag.Bool("update", false, "write the generated files")

func TestGeneratedFiles(t *testing.T) {
	for name, want := range map[string]string{
		"configuration.md": reference(),
		"cairn.yaml":       sampleFile(),
	} {
		path := filepath.Join("..", "..", "..", "docs", "guide", name)
		if *update {
			require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
		}
		got, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, want, string(got), "%s is out of date: run \"make generate\"", path)
	}
}

func TestEachExplainedOptionExists(t *testing.T) {
	c := config.Default()
	var known []string
	for _, o := range withEffect(newTable(&c), works) {
		known = append(known, o.name)
	}
	require.Subset(t, known, explained)
}

// With all comments removed from its keys, the sample file sets each option to its default.
func TestSampleFile(t *testing.T) {
	keys := regexp.MustCompile(`(?m)^( *)#([a-z])`).ReplaceAllString(sampleFile(), "$1$2")
	for text, keysSet := range map[string]bool{sampleFile(): false, keys: true} {
		file := filepath.Join(t.TempDir(), "cairn.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		o, err := Parse([]string{"--config-file", file}, nil, io.Discard)
		require.NoError(t, err)
		require.Empty(t, o.Unread, "every key is known")
		require.NotContains(t, o.logged(), "new name")
		want := config.Default()
		if keysSet {
			want.AdvertiseClientURLs = want.ListenClientURLs
			want.FixedElectionTimeout = true
			want.LogFormat = config.LogFormatJSON // because logger is set
		}
		require.Equal(t, want, o.Config)
	}
}
