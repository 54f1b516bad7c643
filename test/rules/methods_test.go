//go:build long

package rules

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These limits keep a type from becoming the place of every decision.
func TestLargeTypesDoNotGrow(t *testing.T) {
	for name, limit := range map[string]int{
		"replica.Replica": 140, "host.Host": 172, "server.Server": 66, "lifecycle.Member": 36,
	} {
		folder, receiver, _ := strings.Cut(name, ".")
		method, count := regexp.MustCompile(`(?m)^func \((\w+ )?\*?`+receiver+`\) `), 0
		sources(t, func(path, text string) {
			if filepath.Dir(path) == "internal/"+folder && !strings.HasSuffix(path, "_test.go") {
				count += len(method.FindAllString(text, -1))
			}
		})
		require.NotZero(t, count, name)
		require.LessOrEqual(t, count, limit,
			"%s: build the decision as a function of a small input, like replica/health", name)
	}
}
