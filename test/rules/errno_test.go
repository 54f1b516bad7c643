//go:build long

package rules

import (
	"go/build"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// errorNumber is the name of an error number, or their type.
var errorNumber = regexp.MustCompile(
	`\b(syscall|unix|windows)\.(Errno|E[A-Z0-9]{2,}|ERROR_\w+|WSAE[A-Z_]+)\b`)

// A comparison with a POSIX number compiles for Windows, but is never true there. Code that only
// Unix compiles may use the numbers, and so may tests and their doubles.
func TestOnlyPackageErrnoKnowsErrorNumbers(t *testing.T) {
	allowed := regexp.MustCompile(
		`_test\.go$|\.sh$|^(bench|compat|test)/|/vfstest/|^internal/base/errno/`)
	windows := build.Default
	windows.GOOS = "windows"
	checked := 0
	sources(t, func(path, text string) {
		if allowed.MatchString(path) {
			return
		}
		compiled, err := windows.MatchFile(filepath.Split(filepath.Join(root, path)))
		require.NoError(t, err)
		if !compiled {
			return
		}
		checked++
		for _, name := range errorNumber.FindAllString(text, -1) {
			t.Errorf("%s uses %s: use a function of internal/base/errno, or add one", path, name)
		}
	})
	require.Greater(t, checked, 100)
}

func TestTheRuleKnowsAnErrorNumber(t *testing.T) {
	for _, name := range []string{"syscall.EIO", "syscall.Errno(32)", "unix.E2BIG",
		"windows.WSAECONNRESET", "windows.ERROR_DISK_FULL"} {
		assert.Regexp(t, errorNumber, name)
	}
	for _, name := range []string{"syscall.Exec", "windows.ENABLE_PROCESSED_OUTPUT"} {
		assert.NotRegexp(t, errorNumber, name)
	}
}
