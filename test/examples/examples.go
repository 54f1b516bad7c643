//go:build long

package examples

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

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

	var text []byte
	err = testtime.Poll(context.Background(), func() (err error) {
		running := server.Running()
		text, err = os.ReadFile(logFile)
		if running && !bytes.Contains(text, []byte("ready to serve")) {
			return errors.New("it is not ready")
		}
		return err
	})
	if err != nil || !server.Running() {
		server.Kill()
		return server, "", errors.Join(err, fmt.Errorf("the server has not started:\n%s", text))
	}
	return server, address, nil
}
