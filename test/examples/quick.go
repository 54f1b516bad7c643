//go:build !long

package examples

import (
	"flag"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/test/goroutines"
)

// Main is goroutines.Main without the examples.
func Main(m *testing.M, _ *string) {
	flag.Parse()
	skip := flag.Lookup("test.skip").Value
	if err := skip.Set(strings.TrimSuffix("^Example|"+skip.String(), "|")); err != nil {
		panic(err)
	}
	goroutines.Main(m)
}
