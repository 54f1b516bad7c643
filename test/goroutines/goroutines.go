// Package goroutines checks that the tests of a package leave no goroutine behind.
package goroutines

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/test/testtime"
)

// Main runs the tests of a package, for its TestMain, and then the functions that end what TestMain
// has started. It fails if a goroutine is left.
func Main(m *testing.M, end ...func()) {
	code := m.Run()
	for _, f := range end {
		f()
	}
	err := testtime.Poll(context.Background(), func() error {
		if left := others(); len(left) > 0 {
			return fmt.Errorf("%d goroutines are left behind:\n\n%s",
				len(left), strings.Join(left, "\n\n"))
		}
		return nil
	})
	if code == 0 && err != nil {
		fmt.Println(err)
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
	err := testtime.Poll(context.Background(), func() error {
		for _, stack := range others() {
			lacks := func(name string) bool { return !strings.Contains(stack, name) }
			if !slices.ContainsFunc(names, lacks) {
				return nil
			}
		}
		return fmt.Errorf("no goroutine is in %v", names)
	})
	if err != nil {
		t.Error(err)
	}
}
