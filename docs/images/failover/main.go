// Command failover makes the picture of the quick start: it runs "cairn dev --kill-leader", which
// kills the leader of a cluster while clients write, and saves what it prints as an SVG image.
//
//	make picture
package main

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

func main() {
	program := flag.String("cairn", "bin/cairn", "`file` of the server")
	image := flag.String("svg", "", "`file` to write the image to")
	flag.Parse()
	if err := run(*program, *image); err != nil {
		fmt.Fprintln(os.Stderr, "failover:", err)
		os.Exit(1)
	}
}

func run(program, image string) error {
	var printed bytes.Buffer
	cmd := exec.Command(program, "dev", "--kill-leader")
	cmd.Env = append(os.Environ(), "CLICOLOR_FORCE=1")
	cmd.Stdout, cmd.Stderr = io.MultiWriter(os.Stdout, &printed), os.Stderr
	if err := cmd.Run(); err != nil || image == "" {
		return err
	}
	lines := strings.Split(strings.TrimSuffix(printed.String(), "\n"), "\n")
	return os.WriteFile(image, render(lines), 0o644)
}
