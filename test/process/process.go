// Package process is the one harness for what needs a real process. It starts, stops and signals
// members (cairn, a release or etcd), and connects the official client to them. On Linux, it also
// makes the faults of the kernel: see Isolate, Network and Disk.
package process

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process/launcher"
	"github.com/cairn-kv/cairn/test/program"
)

// Binary is the server under test. Main sets it.
var Binary string

// Main builds the server, unless CAIRN_BIN names one, and runs the tests of a package.
func Main(m *testing.M) int {
	if !flag.Parsed() {
		flag.Parse()
	}
	var err error
	if Binary, err = program.Cairn(); err != nil {
		fmt.Fprintln(os.Stderr, "build the server:", err)
		return 1
	}
	return m.Run()
}

// Link and NoteSources are those of package program.
var Link, NoteSources = program.Link, program.NoteSources

// These types are those of package launcher.
type (
	Server = launcher.Server
	Place  = launcher.Place
	Output = launcher.Output
	Memory = launcher.Memory
)

// Background starts a program that is no Member, such as a proxy or a standby. It ends with the
// test at the latest.
func Background(t testing.TB, program string, args ...string) *Server {
	t.Helper()
	s := &Server{}
	require.NoError(t, s.Exec(append([]string{program}, args...)...))
	t.Cleanup(s.Kill)
	return s
}

// FreeAddr reserves an address of this machine for a server until the test's process ends.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return ports.Free(t)
}

// Age returns a folder with the commands age and age-keygen, in the version of go.mod. The age of a
// system may be too old for the keys of today.
func Age(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"age", "age-keygen"} {
		path, err := program.Tool("filippo.io/age/cmd/" + name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(dir, name)))
	}
	return dir
}
