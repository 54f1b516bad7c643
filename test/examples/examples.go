//go:build long

package examples

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/goroutines"
	"github.com/cairn-kv/cairn/test/process/launcher"
	"github.com/cairn-kv/cairn/test/program"
)

// Main is goroutines.Main with a server. It stores the server's address in endpoint.
func Main(m *testing.M, endpoint *string) {
	dir, err := os.MkdirTemp("", "cairn-examples")
	if err != nil {
		log.Fatal(err)
	}
	var server launcher.Server
	*endpoint, err = startServer(&server, dir)
	if err != nil {
		server.Kill()
		log.Fatal(errors.Join(err, os.RemoveAll(dir)))
	}
	goroutines.Main(m, server.Kill, program.NoteSources, func() { _ = os.RemoveAll(dir) })
}

// startServer returns when the server serves.
func startServer(server *launcher.Server, dir string) (address string, err error) {
	cairn, err := program.Cairn()
	if err != nil {
		return "", err
	}
	port, err := ports.Block(2)
	if err != nil {
		return "", err
	}
	address = fmt.Sprint("127.0.0.1:", port)
	err = server.Exec(cairn, "--data-dir", dir,
		"--listen-client-urls", "http://"+address, "--advertise-client-urls", "http://"+address,
		"--listen-peer-urls", fmt.Sprint("http://127.0.0.1:", port+1))
	if err != nil {
		return "", err
	}

	return address, server.Poll(context.Background(), func() error {
		if !strings.Contains(server.Printed(), "ready to serve") {
			return errors.New("the server is not ready")
		}
		return nil
	})
}
