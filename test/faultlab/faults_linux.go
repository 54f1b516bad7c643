package faultlab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Fault makes a member from Pick sick, until Repair.
type Fault func(*Cluster, *Member) error

// Repair ends all faults.
func (c *Cluster) Repair() error {
	for _, undo := range c.undo {
		undo()
	}
	c.undo = nil
	return command("nft", "flush chain "+c.table+" cuts")
}

// drop drops the packets that match one of the rules. All rules begin at the same moment.
func (c *Cluster) drop(rules ...string) error {
	script := ""
	for _, rule := range rules {
		script += "add rule " + c.table + " cuts " + rule + " drop; "
	}
	return command("nft", script)
}

// Isolated cuts a member from the other members.
func Isolated(c *Cluster, m *Member) error {
	return c.drop(fmt.Sprint("ct mark ", m.group), "ct mark != 0 ct original ip daddr "+m.ip)
}

// Deaf drops all packets from other members to a member.
func Deaf(c *Cluster, m *Member) error {
	return c.drop(fmt.Sprint("ct direction reply ct mark ", m.group), "ct mark != 0 ip daddr "+m.ip)
}

// PortBlocked blocks the peer port of a member. The connections that it opens still work.
func PortBlocked(c *Cluster, m *Member) error { return c.drop("tcp dport 2380 ip daddr " + m.ip) }

// LinkCut cuts a follower from the leader.
func LinkCut(c *Cluster, m *Member) error {
	const rule = "ct mark %d ct original ip daddr %s"
	leader := c.Members[0]
	return c.drop(fmt.Sprintf(rule, m.group, leader.ip), fmt.Sprintf(rule, leader.group, m.ip))
}

// RestartsIsolated restarts a member, which then cannot reach the others.
func RestartsIsolated(c *Cluster, m *Member) error {
	m.stop(syscall.SIGTERM)
	return errors.Join(Isolated(c, m), m.Start())
}

// SyncHangs blocks all syncs of a member.
func SyncHangs(c *Cluster, m *Member) error {
	_, err := c.changeSyncs("delay_enter=600s", m)
	return err
}

// SyncFails lets the syncs of a member fail for one second.
func SyncFails(c *Cluster, m *Member) error {
	undo, err := c.changeSyncs("error=EIO", m)
	if err == nil {
		time.AfterFunc(time.Second, undo)
	}
	return err
}

// AllSyncsSlow lets each sync of each member take 1.2 s.
func AllSyncsSlow(c *Cluster, _ *Member) error {
	_, err := c.changeSyncs("delay_enter=1200ms", c.Members...)
	return err
}

func (c *Cluster) changeSyncs(how string, of ...*Member) (undo func(), err error) {
	var pids []int
	for _, m := range of {
		pids = append(pids, m.cmd.Process.Pid)
	}
	if undo, err = ChangeSyncs(how, pids...); err == nil {
		c.undo = append(c.undo, undo)
	}
	return undo, err
}

// ChangeSyncs applies an injection of strace to the syncs of child processes, until undo is called.
// It does not need Isolate.
func ChangeSyncs(how string, pids ...int) (undo func(), err error) {
	strace := exec.Command("strace", "-f", "-qq", "-o", os.DevNull,
		"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:"+how)
	for _, pid := range pids {
		strace.Args = append(strace.Args, "-p", fmt.Sprint(pid))
	}
	strace.Stderr = os.Stderr
	if err := strace.Start(); err != nil {
		return nil, err
	}
	undo = sync.OnceFunc(func() {
		_ = strace.Process.Kill() // it may have ended with the process
		_ = strace.Wait()
	})
	for range 5000 {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pids[0])) // it may have ended
		if !strings.Contains(string(status), "TracerPid:\t0\n") {
			return undo, nil
		}
		time.Sleep(2 * time.Millisecond)
	}
	undo()
	return nil, errors.New("faultlab: strace does not attach")
}

// LittleDisk leaves 100 MiB of the disk of a member free.
func LittleDisk(c *Cluster, m *Member) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(m.disk, &disk); err != nil {
		return err
	}
	f, err := os.Create(m.disk + "/ballast")
	if err != nil {
		return err
	}
	c.undo = append(c.undo, func() { _ = os.Remove(f.Name()) })
	free := int64(disk.Bavail) * int64(disk.Bsize)
	return errors.Join(syscall.Fallocate(int(f.Fd()), 0, 0, free-100<<20), f.Close())
}

// FullCPU starts as many busy processes as the given number.
func FullCPU(processes int) Fault {
	return func(c *Cluster, _ *Member) error {
		for range processes {
			busy := exec.Command("sh", "-c", "while :; do :; done")
			if err := busy.Start(); err != nil {
				return err
			}
			c.undo = append(c.undo, func() { _, _ = busy.Process.Kill(), busy.Wait() })
		}
		return nil
	}
}
