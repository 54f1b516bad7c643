//go:build e2e && linux

package network

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
)

var (
	long   = flag.Bool("long", false, "run more rounds")
	seed   = flag.Uint64("seed", 1, "the seed of the clients and the faults")
	strict = flag.Bool("strict", false, "check the measured times, for bench/timings.sh")
)

// parallel runs a test beside others, unless times are checked. A test that fails after an
// unexpected election does not call it.
func parallel(t *testing.T) {
	if !*strict {
		t.Parallel()
	}
}

// unable is the reason why these tests cannot run here, or "".
var unable string

func TestMain(m *testing.M) {
	flag.Parse()
	if *takeInImage != "" {
		if err := takeIn(*takeInImage); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if *allFailures {
		_, _ = release.Build(release.Previous) // it may need downloads; its row reports an error
	}
	if os.Getenv("CAIRN_NETWORK_TESTS") != "1" {
		unable = "CAIRN_NETWORK_TESTS=1 is not set; see test/e2e/network/run.sh"
	} else if err := process.Isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := process.Main(m)
	report()
	os.Exit(code)
}
