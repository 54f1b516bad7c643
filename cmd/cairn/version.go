package main

import (
	"cmp"
	"fmt"
	"io"
	"runtime"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/base/buildinfo"
)

// printVersion prints the four lines of "etcd --version", which scripts read, and then cairn's own.
func printVersion(out io.Writer) {
	b := buildinfo.Read()
	fmt.Fprintf(out, "etcd Version: %s\nGit SHA: %s\nGo Version: %s\nGo OS/Arch: %s/%s\ncairn Version: %s\n",
		cairn.Version, cmp.Or(b.Commit, "unknown"), runtime.Version(), runtime.GOOS, runtime.GOARCH,
		b)
}
