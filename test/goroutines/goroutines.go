// Package goroutines checks that the tests of a package leave no goroutine behind.
package goroutines

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"
)

// Main runs the tests of a package, for its TestMain, and then the functions that end what TestMain
// has started. It fails if a goroutine is left.
func Main(m *testing.M, end ...func()) {
	code := m.Run()
	for _, f := range end {
		f()
	}
	var left []string
	for end := time.Now().Add(testtime.Patience); ; {
		if left = others(); len(left) == 0 || time.Now().After(end) {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	if code == 0 && len(left) > 0 {
		fmt.Printf("%d goroutines are left behind:\n\n%s\n", len(left), strings.Join(left, "\n\n"))
		code = 1
	}
	os.Exit(code)
}

// others returns the stacks of all goroutines but this one and those of the Go runtime.
func others() []string {
	buf := make([]byte, 4<<20)
	stacks := strings.Split(string(buf[:runtime.Stack(buf, true)]), "\n\n")
	return slices.DeleteFunc(stacks[1:], func(s string) bool {
		return strings.Contains(s, "os/signal.") || strings.Contains(s, "runtime.ensureSigM")
	})
}

// Await waits until the stack of another goroutine has all these function names. It tells a test
// that a call has begun to wait, where testing/synctest cannot.
func Await(t testing.TB, names ...string) {
	buf := make([]byte, 4<<20)
	for end := time.Now().Add(testtime.Patience); time.Now().Before(end); {
		for stack := range strings.SplitSeq(string(buf[:runtime.Stack(buf, true)]), "\n\n") {
			lacks := func(name string) bool { return !strings.Contains(stack, name) }
			if !slices.ContainsFunc(names, lacks) {
				return
			}
		}
		time.Sleep(time.Millisecond)
	}
	t.Errorf("no goroutine is in %v", names)
}
