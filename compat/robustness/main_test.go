//go:debug randseednop=0

package robustness

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/tests/v3/framework/e2e"
)

var (
	rounds = flag.Int("rounds", 8, "how many rounds to run")
	first  = flag.Int("first", 0, "the number of the first round: it decides which failure and which traffic come first")
	seed   = flag.Int64("seed", 1, "the seed of the options, the traffic and the failing member")
	keep   = flag.String("keep", "", "a folder that gets the logs, data and histories of failed rounds")
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(run(m))
}

// run builds the server and sets its path for the suite.
func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "cairn-robustness-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if e2e.BinPath.Etcd = os.Getenv("CAIRN_PROGRAM"); e2e.BinPath.Etcd != "" {
		return m.Run()
	}
	e2e.BinPath.Etcd = filepath.Join(dir, "cairn")
	if err := build(filepath.Join("..", ".."), "./cmd/cairn", e2e.BinPath.Etcd); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

func build(dir, pkg, out string) error {
	cmd := exec.Command("go", "build", "-o", out, pkg)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as in the packages
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", pkg, err, text)
	}
	return nil
}
