package process

import (
	"os"
	"testing"
)

// SkipUnfit skips a test that this machine cannot run. In CI it fails the test, because nobody
// would notice the skip there.
func SkipUnfit(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf(format, args...)
	}
	t.Skipf(format, args...)
}
