package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

// foreignFlags lists, by page, the flags of other programs and the examples of wrong flags.
var foreignFlags = map[string]string{
	"CONTRIBUTING.md": "watch",
	"application.md":  "armor system now network restart env-file",
	"ci.md":           "fresh",
	"curl.md":         "data-binary etag-save etag-compare",
	"from-etcd.md":    "etcd-servers",
	"go-client.md":    "include",
	"v2-etcdctl.md":   "x",
	"install.md":      "now wait volumes",
	"helm.md":         "set reuse-values reset-then-reuse-values no-hooks atomic rollback-on-failure",
	"CHANGELOG.md":    "delete-emptydir-data no-hooks default-signal env-file",
	"control-plane.md": "format patch-file patches config " +
		"datastore-endpoint datastore-cafile datastore-certfile datastore-keyfile",
	"recovery.md": "no-block",
	"restore.md":  "now no-block",
	"secure.md":   "now no-block env-file",
	"run.md":      "env-file spring.profiles contentRoot webroot",
	"secrets.md":  "armor",
	"service.md":  "providers.etcd",
	"standby.md":  "no-block",

	"queue.md":           "kill-after",
	"languages.md":       "features",
	"programs.md":        "default-signal",
	"production.md":      "system no-create-home now checksum delete",
	"tls.md":             "no-block",
	"change-members.md":  "now no-block",
	"undo-kubernetes.md": "disable-controller-manager keep-history",
}

func TestEachFlagOfTheManualExists(t *testing.T) {
	known := append(flagNames(newCommandTree().root), "help")
	named := regexp.MustCompile(`(?:^|[^\w-])--([a-z][\w-]*(?:\.[a-z]+)?)`)
	pages, err := filepath.Glob("../../*.md")
	require.NoError(t, err)
	err = filepath.WalkDir("../../docs", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return err
	})
	require.NoError(t, err)
	checked := 0
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		allowed := append(strings.Fields(foreignFlags[filepath.Base(page)]), known...)
		for _, m := range named.FindAllStringSubmatch(string(text), -1) {
			checked++
			family := strings.HasSuffix(m[1], "-") // such as --initial-*
			if !slices.ContainsFunc(allowed, func(name string) bool {
				return name == m[1] || family && strings.HasPrefix(name, m[1])
			}) {
				t.Errorf("%s names --%s, which no command has", page, m[1])
			}
		}
	}
	require.Greater(t, checked, 500)
}

func flagNames(c *cobra.Command) (names []string) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	for _, sub := range c.Commands() {
		names = append(names, flagNames(sub)...)
	}
	return names
}
