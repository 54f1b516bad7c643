package faultlab

import (
	"errors"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/test/process"
)

// Fault makes a member from Pick sick, until Repair.
type Fault func(*Cluster, *Member) error

// Repair ends all faults.
func (c *Cluster) Repair() error {
	for _, undo := range c.undo {
		undo()
	}
	c.undo = nil
	return c.network.Heal()
}

// untilRepair keeps the function that ends a fault.
func (c *Cluster) untilRepair(undo func(), err error) error {
	if err == nil {
		c.undo = append(c.undo, undo)
	}
	return err
}

func (c *Cluster) others(than *Member) (all []*process.Member) {
	for _, m := range c.Members {
		if m != than {
			all = append(all, m.Member)
		}
	}
	return all
}

// Isolated cuts a member from the other members.
func Isolated(c *Cluster, m *Member) error { return c.network.Part(m.Member, c.others(m)...) }

// Deaf drops all packets from other members to a member.
func Deaf(c *Cluster, m *Member) error { return c.network.Deafen(m.Member, c.others(m)...) }

// PortBlocked blocks the peer port of a member. The connections that it opens still work.
func PortBlocked(c *Cluster, m *Member) error { return c.network.Block(m.Member, 2380) }

// AllCut stops all traffic between the members.
func AllCut(c *Cluster, _ *Member) error {
	a, b, third := c.Members[0].Member, c.Members[1].Member, c.Members[2].Member
	return errors.Join(c.network.Part(a, b, third), c.network.Part(b, third))
}

// LinkCut cuts a follower from the leader.
func LinkCut(c *Cluster, m *Member) error { return c.network.Part(m.Member, c.Members[0].Member) }

// RestartsIsolated restarts a member, which then cannot reach the others.
func RestartsIsolated(c *Cluster, m *Member) error {
	m.End()
	return errors.Join(Isolated(c, m), m.Start())
}

// SyncHangs blocks all syncs of a member.
func SyncHangs(c *Cluster, m *Member) error {
	return c.untilRepair(process.ChangeSyncs("delay_enter=600s", m.Pid()))
}

// DatabaseHangs blocks the syncs of etcd's database, or those of the first tables of cairn's. The
// log of the member works.
func DatabaseHangs(c *Cluster, m *Member) error {
	files := []string{m.Dir + "/member/snap/db"}
	for table := range 200 {
		files = append(files, fmt.Sprintf("%s/member/db/%06d.sst", m.Dir, table))
	}
	return c.untilRepair(process.ChangeSyncsOf(files, "delay_enter=600s", m.Pid()))
}

// SyncFails lets the syncs of a member fail for one second.
func SyncFails(c *Cluster, m *Member) error {
	undo, err := process.ChangeSyncs("error=EIO", m.Pid())
	if err == nil {
		time.AfterFunc(time.Second, undo)
	}
	return c.untilRepair(undo, err)
}

// AllSyncsSlow lets each sync of each member take 1.2 s.
func AllSyncsSlow(c *Cluster, _ *Member) error {
	var pids []int
	for _, m := range c.Members {
		pids = append(pids, m.Pid())
	}
	return c.untilRepair(process.ChangeSyncs("delay_enter=1200ms", pids...))
}

// LittleDisk leaves 100 MiB of the disk of a member free.
func LittleDisk(c *Cluster, m *Member) error {
	return c.untilRepair(m.disk.Empty, m.disk.Fill(100<<20))
}

// FullCPU starts as many busy processes as the given number.
func FullCPU(processes int) Fault {
	return func(c *Cluster, _ *Member) error { return c.untilRepair(process.BurnCPU(processes)) }
}
