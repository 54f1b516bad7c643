// Command previous builds the program of the latest release, and prints its commit and its path.
package main

import (
	"fmt"
	"os"

	"github.com/cairn-kv/cairn/test/release"
)

func main() {
	commit := release.Commits[len(release.Commits)-1]
	path, err := release.Build(commit)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(commit, path)
}
