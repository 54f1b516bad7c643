//go:build long

package examples

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/internal/base/child"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/goroutines"
	"github.com/cairn-kv/cairn/test/program"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Main is goroutines.Main with a server. It stores the server's address in endpoint.
func Main(m *testing.M, endpoint *string) {
	dir, err := os.MkdirTemp("", "cairn-examples")
	if err != nil {
		log.Fatal(err)
	}
	server, address, err := startServer(dir)
	if err != nil {
		log.Fatal(errors.Join(err, os.RemoveAll(dir)))
	}
	*endpoint = address
	goroutines.Main(m, server.Kill, program.NoteSources, func() { _ = os.RemoveAll(dir) })
}

// startServer returns when the server serves. It has its data and its log in dir.
func startServer(dir string) (server child.Process, address string, err error) {
	cairn, err := program.Cairn()
	if err != nil {
		return server, "", err
	}
	port, err := ports.Block(2)
	if err != nil {
		return server, "", err
	}
	address, logFile := fmt.Sprint("127.0.0.1:", port), filepath.Join(dir, "log")
	server, err = child.StartLogged(exec.Command(cairn, "--data-dir", filepath.Join(dir, "data"),
		"--listen-client-urls", "http://"+address, "--advertise-client-urls", "http://"+address,
		"--listen-peer-urls", fmt.Sprint("http://127.0.0.1:", port+1)), logFile)
	if err != nil {
		return server, "", err
	}
	for end := time.Now().Add(testtime.Patience); ; time.Sleep(10 * time.Millisecond) {
		text, err := os.ReadFile(logFile)
		if bytes.Contains(text, []byte("ready to serve")) {
			return server, address, nil
		}
		if err != nil || !server.Running() || time.Now().After(end) {
			server.Kill()
			return server, "", errors.Join(err, fmt.Errorf("the server has not started:\n%s", text))
		}
	}
}
