//go:build e2e && linux

package single

import (
	"flag"
	"os"
	"testing"

	"github.com/cairn-kv/cairn/test/process"
)

var long = flag.Bool("long", false, "run the long variants")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(process.Main(m))
}

// server is a cluster of one member, with helpers for the tests of this package.
type server struct{ *process.Member }

// start starts a server on an empty data directory and waits until it serves.
func start(t testing.TB, flags ...string) server {
	t.Helper()
	return server{process.StartSingle(t, flags...)}
}
