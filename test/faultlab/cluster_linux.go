package faultlab

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Isolate gives this program its own network, mounts and processes.
func Isolate() error { return process.Isolate() }

// Cluster has three members. Several clusters can run at once.
type Cluster struct {
	Members []*Member
	network process.Network
	undo    []func()
}

// Member has its own machine, and its own disk in memory.
type Member struct {
	*process.Member
	disk *process.Disk
}

// Start starts a cluster of a program with etcd's flags, and waits until all members are ready.
func Start(ctx context.Context, program string, flags ...string) (_ *Cluster, err error) {
	c, g := &Cluster{}, &process.Group{}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	for _, name := range []string{"a", "b", "c"} {
		disk, err := process.NewMemoryDisk(1 << 30)
		if err != nil {
			return nil, err
		}
		m := &process.Member{Name: name, Program: program, Dir: disk.Path + "/data",
			Server: process.Server{Env: []string{}, Log: disk.Path + ".log"}}
		c.Members, g.Members = append(c.Members, &Member{m, disk}), append(g.Members, m)
		if err := c.network.Add(m); err != nil {
			return nil, err
		}
	}
	for _, m := range c.Members {
		m.Flags = append([]string{"--initial-cluster", g.Initial()}, flags...)
		if err := m.Start(); err != nil {
			return nil, err
		}
	}
	for _, m := range c.Members {
		if err := m.Await(ctx, "/readyz", http.StatusOK); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Close ends all members, and frees their disks.
func (c *Cluster) Close() {
	_, _ = c.Repair(), c.network.Close() // what is left ends with the program
	for _, m := range c.Members {
		_ = m.disk.Close()
	}
}

// URLs returns the client URLs of all members.
func (c *Cluster) URLs() (all []string) {
	for _, m := range c.Members {
		all = append(all, m.URL())
	}
	return all
}

// Pick returns the leader or a follower. Afterwards, the leader is the first of Members.
func (c *Cluster) Pick(ctx context.Context, leader bool) (*Member, error) {
	err := testtime.Poll(ctx, func() error {
		i := slices.IndexFunc(c.Members, func(m *Member) bool {
			_, metrics := m.Get("/metrics")
			return strings.Contains(metrics, "\netcd_server_is_leader 1")
		})
		if i < 0 {
			return errors.New("faultlab: there is no leader")
		}
		c.Members[0], c.Members[i] = c.Members[i], c.Members[0]
		return nil
	})
	if err != nil {
		return nil, err
	}
	if leader {
		return c.Members[0], nil
	}
	return c.Members[1], nil
}

// Start starts a member that has ended.
func (m *Member) Start() error { return m.Spawn() }

// ExitCode waits until the member has ended.
func (m *Member) ExitCode(ctx context.Context) (int, error) {
	select {
	case <-m.Ended:
		return m.Cmd.ProcessState.ExitCode(), nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// Log returns what the member has printed.
func (m *Member) Log() string { return m.Printed() }

// Get returns a page of the member. The status is 0 if there is no response.
func (m *Member) Get(path string) (status int, body string) {
	r, body, err := m.Page(path, 5*time.Second)
	if err != nil {
		return 0, err.Error()
	}
	return r.StatusCode, body
}

// Await waits until a page has a status.
func (m *Member) Await(ctx context.Context, path string, status int) error {
	return testtime.Poll(ctx, func() error {
		if got, _ := m.Get(path); got == status {
			return nil
		}
		return fmt.Errorf("faultlab: %s%s does not answer %d:\n%s", m.URL(), path, status, m.Log())
	})
}
