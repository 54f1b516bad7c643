//go:debug randseednop=0

package robustness

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"go.etcd.io/etcd/tests/v3/framework/e2e"

	"github.com/cairn-kv/cairn/test/program"
)

var (
	rounds = flag.Int("rounds", 8, "how many rounds to run")
	first  = flag.Int("first", 0, "the number of the first round: it decides which failure and which traffic come first")
	seed   = flag.Int64("seed", 1, "the seed of the options, the traffic and the failing member")
	keep   = flag.String("keep", "", "a folder that gets the logs, data and histories of failed rounds")
)

func TestMain(m *testing.M) {
	var err error
	e2e.BinPath.Etcd, err = program.Cairn()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}
