// Package rival runs clusters of ZooKeeper and Consul on the loopback address, and puts their usual
// Go clients behind one interface.
package rival

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/test/process"
)

// Size is the number of members of a cluster.
const Size = 3

// Member is one server of a cluster.
type Member interface {
	Spawn() error
	Pause() error
	Kill() error
	Pid() int
	LogTail() string
	Leads(ctx context.Context) bool
	// Connect returns a client with a connection of its own. It is closed when ctx ends.
	Connect(ctx context.Context) (Client, error)
}

// Client has the operations that all stores offer.
type Client interface {
	// Put returns when a majority has synced the value to the disk.
	Put(ctx context.Context, key string, value []byte) error
	// Get is the most consistent read of the store.
	Get(ctx context.Context, key string) ([]byte, error)
	// Watch calls seen with the present value of an existing key, and then with new values.
	// It always ends with an error.
	Watch(ctx context.Context, key string, seen func(value []byte)) error
}

// Cluster has members that have not started.
type Cluster struct {
	Version string
	Members []Member
}

// server is the process of a member.
type server struct {
	dir     string
	addr    string // for clients
	command []string
	process.Server
}

// configure makes the folder of the server, with these files.
func (s *server) configure(files map[string]string) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (s *server) Spawn() error {
	s.Log = filepath.Join(s.dir, "log.txt")
	return s.Exec(s.command...)
}

func (s *server) Kill() error {
	s.Server.Kill()
	return nil
}

//go:embed fetch.sh
var fetchScript string

// fetch downloads a store, unless it is in the cache.
func fetch(ctx context.Context, name string) (version, path string, err error) {
	cmd := exec.CommandContext(ctx, "bash", "-c", fetchScript, "fetch.sh", name)
	var problem bytes.Buffer
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		return "", "", fmt.Errorf("rival: no %s: %w\n%s", name, err, problem.Bytes())
	}
	version, path, _ = strings.Cut(strings.TrimSpace(string(out)), "\n")
	return version, path, nil
}
