package main

import (
	"cmp"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"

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

// asksForVersion reports whether -v means the version. etcd accepts and ignores this flag, so it
// still starts a member that has any other setting.
func asksForVersion(args, environ []string) bool {
	isSetting := func(variable string) bool { return strings.HasPrefix(variable, "ETCD_") }
	return slices.Equal(args, []string{"-v"}) && !slices.ContainsFunc(environ, isSetting)
}
