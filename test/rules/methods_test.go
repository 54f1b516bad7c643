//go:build long

package rules

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// maxReplicaMethods keeps Replica from becoming the place of every decision.
const maxReplicaMethods = 140

func TestReplicaDoesNotGrow(t *testing.T) {
	method, count := regexp.MustCompile(`(?m)^func \((\w+ )?\*?Replica\) `), 0
	sources(t, func(path, text string) {
		if filepath.Dir(path) == "internal/replica" && !strings.HasSuffix(path, "_test.go") {
			count += len(method.FindAllString(text, -1))
		}
	})
	require.NotZero(t, count)
	require.LessOrEqual(t, count, maxReplicaMethods,
		"build the decision as a package with a small input, like replica/health")
}
