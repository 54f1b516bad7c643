//go:build long

package rules

import (
	"regexp"
	"testing"
)

func TestOnlyPackageProcessLaunchesMembers(t *testing.T) {
	testCode := regexp.MustCompile(`^(bench|compat|docs|examples|test)/`)
	// The greeting needs a terminal as its output, and a page has its own commands.
	allowed := regexp.MustCompile(`^(test/(process/|rules/|e2e/single/greeting_)|docs/commands_)`)
	memberFlag := regexp.MustCompile(`--listen-(client|peer)-urls`)
	ownStart := regexp.MustCompile(`(?m)\b(cmd|child)\.Start|\$(binary|CAIRN_BIN)"? -(.|\\\n)* &$`)
	sources(t, func(path, text string) {
		if !testCode.MatchString(path) || allowed.MatchString(path) {
			return
		}
		if memberFlag.MatchString(text) && ownStart.MatchString(text) {
			t.Errorf("%s: start members with test/process, or with its cluster.sh", path)
		}
	})
}
