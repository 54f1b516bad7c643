package faultlab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Cluster has three members. Several clusters can run at once.
type Cluster struct {
	Members []*Member
	table   string // of nftables
	undo    []func()
}

// Member is a process with its own address, and its own disk in memory.
type Member struct {
	ip    string
	disk  string
	group uint32 // of its process; it also marks the connections that the member opens
	args  []string
	cmd   *exec.Cmd
	ended chan struct{}
}

var clusters atomic.Uint32

// Start starts a cluster of a program with etcd's flags, and waits until all members are ready.
func Start(ctx context.Context, program string, flags ...string) (_ *Cluster, err error) {
	if !isolated() {
		return nil, errors.New("faultlab: call Isolate first")
	}
	n := clusters.Add(1)
	c := &Cluster{table: fmt.Sprint("ip lab", n)}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	var peers []string
	marks := ""
	for i := range uint32(3) {
		m := &Member{ip: fmt.Sprintf("127.%d.%d.%d", n/256, n%256, i+1), group: 100_000 + 3*n + i}
		m.disk = filepath.Join(os.Getenv(dirVariable), m.ip)
		c.Members, peers = append(c.Members, m), append(peers, m.ip+"="+m.peerURL())
		marks += fmt.Sprintf("meta skgid %d ct direction original ct mark set %[1]d; ", m.group)
	}
	if err := command("nft", "table "+c.table+" { chain marks { type filter hook output priority 0; "+
		marks+"}; chain cuts { type filter hook prerouting priority 0; }; }"); err != nil {
		return nil, err
	}
	for _, m := range c.Members {
		m.args = append([]string{program, "--name", m.ip, "--data-dir", m.disk + "/data",
			"--listen-client-urls", m.URL(), "--advertise-client-urls", m.URL(),
			"--listen-peer-urls", m.peerURL(), "--initial-advertise-peer-urls", m.peerURL(),
			"--initial-cluster", strings.Join(peers, ",")}, flags...)
		if err := errors.Join(os.Mkdir(m.disk, 0o700),
			syscall.Mount("tmpfs", m.disk, "tmpfs", 0, "size=1g")); err != nil {
			return nil, err
		}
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
	_ = c.Repair() // the rules concern no other cluster
	for _, m := range c.Members {
		if m.cmd != nil {
			m.stop(syscall.SIGKILL)
		}
		_ = syscall.Unmount(m.disk, syscall.MNT_DETACH) // or it ends with the program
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
	for ; ctx.Err() == nil; time.Sleep(pollEvery) {
		i := slices.IndexFunc(c.Members, func(m *Member) bool {
			_, metrics := m.Get("/metrics")
			return strings.Contains(metrics, "\netcd_server_is_leader 1")
		})
		if i < 0 {
			continue
		}
		if c.Members[0], c.Members[i] = c.Members[i], c.Members[0]; leader {
			return c.Members[0], nil
		}
		return c.Members[1], nil
	}
	return nil, errors.New("faultlab: there is no leader")
}

const pollEvery = 50 * time.Millisecond

// URL is the client URL of the member.
func (m *Member) URL() string { return "http://" + m.ip + ":2379" }

func (m *Member) peerURL() string { return "http://" + m.ip + ":2380" }

// Start starts a member that has ended.
func (m *Member) Start() error {
	log, err := os.OpenFile(m.disk+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	cmd, ended := exec.Command(m.args[0], m.args[1:]...), make(chan struct{})
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, []string{}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Gid: m.group}}
	if err := errors.Join(cmd.Start(), log.Close()); err != nil {
		return err
	}
	m.cmd, m.ended = cmd, ended
	go func() {
		_ = cmd.Wait() // see ExitCode
		close(ended)
	}()
	return nil
}

func (m *Member) stop(s syscall.Signal) {
	_ = m.cmd.Process.Signal(s) // it may have ended
	<-m.ended
}

// ExitCode waits until the member has ended.
func (m *Member) ExitCode(ctx context.Context) (int, error) {
	select {
	case <-m.ended:
		return m.cmd.ProcessState.ExitCode(), nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// Log returns what the member has printed.
func (m *Member) Log() string {
	b, err := os.ReadFile(m.disk + ".log")
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// Get returns a page of the member. The status is 0 if there is no response.
func (m *Member) Get(path string) (status int, body string) {
	r, err := (&http.Client{Timeout: 5 * time.Second}).Get(m.URL() + path)
	if err != nil {
		return 0, err.Error()
	}
	b, err := io.ReadAll(r.Body)
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return 0, err.Error()
	}
	return r.StatusCode, string(b)
}

// Await waits until a page has a status.
func (m *Member) Await(ctx context.Context, path string, status int) error {
	for ; ctx.Err() == nil; time.Sleep(pollEvery) {
		if got, _ := m.Get(path); got == status {
			return nil
		}
	}
	return fmt.Errorf("faultlab: %s%s does not answer %d:\n%s", m.URL(), path, status, m.Log())
}
