// Package noimport shows a test that starts the program cairn, which must be in the PATH. So the
// module keeps its own version of etcd's client.
package noimport

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// startCairn returns the endpoint of a server that ends with the test.
func startCairn(t *testing.T) string {
	cmd := exec.CommandContext(t.Context(), "cairn", "dev", "--members", "1", "--print-endpoints")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	endpoint, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal("cairn has not started: ", err)
	}
	return strings.TrimSpace(endpoint)
}
