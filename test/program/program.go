// Package program builds programs for tests. It imports only the standard library, so that the
// tests of the client can use it.
package program

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Cairn returns the path of the program cairn. It builds the program, unless CAIRN_BIN names one.
func Cairn() (string, error) {
	if path := os.Getenv("CAIRN_BIN"); path != "" {
		return path, nil
	}
	// The module of a test may lack libraries of the server, or have other versions of them.
	root, err := Root()
	if err != nil {
		return "", err
	}
	return Link(root, "./cmd/cairn", "CGO_ENABLED=0") // as it ships
}

// Client returns the path of the program cairn-client, which it builds.
func Client() (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	return Link(root, "./cmd/cairn-client", "CGO_ENABLED=0")
}

// Tool returns the path of a program of a library, in the version that the test's module requires.
// It needs no Root: the tests of a released manual run without the source of cairn's program.
func Tool(pkg string) (string, error) { return Link(startDir, pkg, "CGO_ENABLED=0") }

// startDir is read before a test can change the working directory.
var startDir, _ = os.Getwd()

// Root returns the top directory of cairn's source. It searches upwards from the directory of the
// test, because a program that is built with -trimpath does not know the paths of its files.
func Root() (string, error) {
	for dir := startDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "cairn", "main.go")); err == nil {
			return dir, nil
		}
	}
	return "", fmt.Errorf("%s is outside of cairn's source: start the program there", startDir)
}

// Link returns the path of the program of a package, as the module in dir builds it. "go run" keeps
// binaries in Go's build cache, so that a program is linked once and not by each package of tests.
// "-exec echo" prints the path instead of running the binary.
func Link(dir, pkg string, env ...string) (path string, err error) {
	for range 2 { // the run that links the binary prints a temporary path
		cmd := exec.Command("go", "run", "-exec", "echo", pkg)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("go run %s: %w", pkg, err)
		}
		path = strings.TrimSpace(string(out))
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("go run has not kept %s", path)
}
