//go:build long

package rules

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// mayCountCores has the files of the product that may ask for the number of cores, and the reasons.
var mayCountCores = map[string]string{
	"internal/base/memory/processors.go":        "it bounds the number by the memory limit",
	"cmd/cairn/processors.go":                   "it sets the number",
	"internal/server/startline.go":              "it logs the number",
	"internal/api/access/password/password.go":  "a check of a password holds only 4 KiB",
	"internal/storage/engine/pebble/options.go": "the shards share one limit of open files",
}

// A container with little memory often sees all cores of a large machine.
func TestWorkForEachCoreFollowsTheMemoryLimit(t *testing.T) {
	testCode := regexp.MustCompile(`^(bench|compat|docs|examples|test|tools)/|_test\.go$`)
	countsCores := regexp.MustCompile(`\bruntime\.(GOMAXPROCS|NumCPU)\b`)
	found := 0
	sources(t, func(path, text string) {
		if testCode.MatchString(path) || !countsCores.MatchString(text) {
			return
		}
		if mayCountCores[path] == "" {
			t.Errorf("%s: take the number of processors from memory.Limit.Processors", path)
			return
		}
		found++
	})
	require.Len(t, mayCountCores, found, "remove the files that no longer count cores")
}

// By default, zstd makes buffers for each core.
func TestCompressionDoesNotFollowTheCores(t *testing.T) {
	sources(t, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") {
			return
		}
		coders := strings.Count(text, "zstd.NewWriter(") + strings.Count(text, "zstd.NewReader(")
		if coders > strings.Count(text, "coderConcurrency(1)") {
			t.Errorf("%s: give each encoder and decoder of zstd the concurrency 1", path)
		}
	})
}
