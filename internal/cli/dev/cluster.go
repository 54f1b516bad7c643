// Package dev runs a cluster on this machine, for development. Tests use test/process.
package dev

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// stopWithin is how long members may take to stop before they are killed.
const stopWithin = 10 * time.Second

// Cluster is a number of members with their data and logs in one folder.
type Cluster struct {
	Dir     string
	Members []*Member
}

// Member is one server process.
type Member struct {
	Name   string
	Client string // address for clients
	Log    string // file that the process prints to
	peer   string
	cmd    *exec.Cmd
	ended  chan struct{} // closed when the process has ended
}

// firstAddr is where clients look for a server if they are not told an address. The first member
// serves there, unless something else does.
const firstAddr = "127.0.0.1:2379"

// Start starts a cluster of n members in a new temporary folder and does not wait until it serves.
// The caller has to stop the cluster, also after an error.
func Start(program string, n int, flags ...string) (*Cluster, error) {
	dir, err := os.MkdirTemp("", "cairn-cluster-")
	c := &Cluster{Dir: dir}
	if err != nil {
		return c, err
	}
	var initial []string
	for i := range n {
		m := &Member{Name: fmt.Sprintf("m%d", i+1)}
		m.Log = filepath.Join(dir, m.Name+".log")
		if m.Client, err = clientAddr(i == 0); err != nil {
			return c, err
		}
		if m.peer, err = ports.Addr(); err != nil {
			return c, err
		}
		c.Members = append(c.Members, m)
		initial = append(initial, m.Name+"=http://"+m.peer)
	}
	for _, m := range c.Members {
		args := []string{"--name", m.Name, "--data-dir", filepath.Join(dir, m.Name),
			"--listen-client-urls", "http://" + m.Client, "--advertise-client-urls", "http://" + m.Client,
			"--listen-peer-urls", "http://" + m.peer, "--initial-advertise-peer-urls", "http://" + m.peer,
			"--initial-cluster", strings.Join(initial, ",")}
		if err := m.start(program, append(args, flags...)); err != nil {
			return c, err
		}
	}
	return c, nil
}

func clientAddr(first bool) (string, error) {
	if first {
		if l, err := net.Listen("tcp", firstAddr); err == nil {
			return firstAddr, l.Close()
		}
	}
	return ports.Addr()
}

func (m *Member) start(program string, args []string) error {
	log, err := os.Create(m.Log)
	if err != nil {
		return err
	}
	defer log.Close() // the process has a copy
	m.cmd = exec.Command(program, args...)
	m.cmd.Stdout, m.cmd.Stderr = log, log
	m.cmd.SysProcAttr = DieWithParent()
	if err := m.cmd.Start(); err != nil {
		return err
	}
	m.ended = make(chan struct{})
	go func() {
		_ = m.cmd.Wait()
		close(m.ended)
	}()
	return nil
}

// Running reports whether the process has not ended yet.
func (m *Member) Running() bool {
	if m.ended == nil {
		return false
	}
	select {
	case <-m.ended:
		return false
	default:
		return true
	}
}

// Kill ends the process as a crash does.
func (m *Member) Kill() {
	if m.ended != nil {
		_ = m.cmd.Process.Kill() // it may have ended already
		<-m.ended
	}
}

// AwaitReady waits until all members serve clients. It returns an error if one of them has ended.
func (c *Cluster) AwaitReady(ctx context.Context) error {
	for _, m := range c.Members {
		for !m.healthy(ctx) {
			if !m.Running() {
				log, _ := os.ReadFile(m.Log)
				return fmt.Errorf("member %s has ended:\n%s", m.Name, log)
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("member %s does not serve: %w", m.Name, ctx.Err())
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	return nil
}

func (m *Member) healthy(ctx context.Context) bool {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.Client+"/health", nil)
	if err != nil {
		return false
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// Ended returns a channel that gets the first member that ends.
func (c *Cluster) Ended() <-chan *Member {
	first := make(chan *Member, len(c.Members))
	for _, m := range c.Members {
		go func() {
			<-m.ended
			first <- m
		}()
	}
	return first
}

// Endpoints returns the addresses for clients.
func (c *Cluster) Endpoints() (addrs []string) {
	for _, m := range c.Members {
		addrs = append(addrs, m.Client)
	}
	return addrs
}

// Stop ends all members and deletes their data and logs.
func (c *Cluster) Stop() error {
	for _, m := range c.Members {
		if m.Running() {
			_ = m.cmd.Process.Signal(syscall.SIGTERM) // it may have ended in the meantime
		}
	}
	deadline := time.After(stopWithin)
	for _, m := range c.Members {
		if m.ended == nil {
			continue
		}
		select {
		case <-m.ended:
		case <-deadline:
			deadline = time.After(0) // for the others, too
			m.Kill()
		}
	}
	return os.RemoveAll(c.Dir)
}
