// Package process is the one harness for what needs a real process. It starts, stops and signals
// members (cairn, a release or etcd), and connects the official client to them. On Linux, it also
// makes the faults of the kernel: see Isolate, Network and Disk.
package process

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/program"
	"github.com/cairn-kv/cairn/test/testtime"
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

// Output collects what a process prints.
type Output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// Await waits until the output has a text. A failure shows the output.
func (o *Output) Await(t testing.TB, text string) {
	t.Helper()
	testtime.UntilNoError(t, strconv.Quote(text), func() error {
		printed := o.String()
		if !strings.Contains(printed, text) {
			return errors.New(printed)
		}
		return nil
	})
}

// FreeAddr reserves an address of this machine for a server until the test's process ends.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return ports.Free(t)
}
