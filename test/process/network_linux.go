package process

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Network gives each member a network namespace, which acts as its machine. A link connects it to
// the namespace of this program, where the clients run. That namespace is also the router between
// the members, so it can drop the packets of one pair in one direction, without an error for the
// sender. The zero value is ready, and several networks can exist at once. Call Isolate first.
type Network struct {
	members []*Member
	repairs []string // commands of ip that end the faults
	closers []func()
}

var machines atomic.Uint32

// Add makes a machine for a member, and sets the member's addresses.
func (n *Network) Add(m *Member) error {
	if !Isolated() {
		return errors.New("process: call Isolate first")
	}
	i := machines.Add(1)
	address := func(host uint32) string { return fmt.Sprintf("198.18.%d.%d", i/64, i%64*4+host) }
	router, own := address(1), address(2)
	m.Client, m.Peer, m.Place = own+":2379", own+":2380", place(own)
	n.members = append(n.members, m)
	if err := ip("netns add "+own, "link add name "+own+" type veth peer name eth0 netns "+own,
		"addr add "+router+"/30 dev "+own, "link set "+own+" up"); err != nil {
		return err
	}
	return m.Place.Do(func() error {
		return ip("link set lo up", "addr add "+own+"/30 dev eth0", "link set eth0 up",
			"route add default via "+router)
	})
}

// host returns the address of a member's machine. It is also the name of its namespace, and of the
// router's end of its link.
func host(m *Member) string {
	h, _, _ := strings.Cut(m.Client, ":")
	return h
}

// ip runs commands of ip in one process, so that they take effect at almost the same moment.
func ip(commands ...string) error { return tool(strings.Join(commands, "\n"), "ip", "-batch", "-") }

// drop drops the packets that match one of the selectors of a routing rule.
func (n *Network) drop(selectors ...string) error {
	var rules []string
	for _, s := range selectors {
		rules = append(rules, "rule add "+s+" blackhole")
		n.repairs = append(n.repairs, "rule del "+s+" blackhole")
	}
	return ip(rules...)
}

func ways(from, to []*Member) (selectors []string) {
	for _, a := range from {
		for _, b := range to {
			selectors = append(selectors, "from "+host(a)+" to "+host(b))
		}
	}
	return selectors
}

// Mute drops all packets from a member to some others.
func (n *Network) Mute(m *Member, to ...*Member) error { return n.drop(ways([]*Member{m}, to)...) }

// Deafen drops all packets that a member gets from some others.
func (n *Network) Deafen(m *Member, from ...*Member) error {
	return n.drop(ways(from, []*Member{m})...)
}

// Part drops all packets between a member and some others, in both directions.
func (n *Network) Part(m *Member, others ...*Member) error {
	return n.drop(append(ways([]*Member{m}, others), ways(others, []*Member{m})...)...)
}

// Block drops the packets from everywhere to one port of a member.
func (n *Network) Block(m *Member, port int) error {
	return n.drop(fmt.Sprintf("to %s ipproto tcp dport %d", host(m), port))
}

// Unplug takes the link of a member's machine down.
func (n *Network) Unplug(m *Member) error {
	n.repairs = append(n.repairs, "link set "+host(m)+" up")
	return ip("link set " + host(m) + " down")
}

// Heal ends the faults above.
func (n *Network) Heal() error {
	repairs := n.repairs
	n.repairs = nil
	return ip(repairs...)
}

// Limit bounds the bytes per second that a member receives.
func (n *Network) Limit(m *Member, rate int64) error {
	return tool("", "tc", "qdisc", "replace", "dev", host(m), "root", "tbf",
		"rate", fmt.Sprint(rate, "bps"), "burst", "1mb", "latency", "200ms")
}

// Close kills the members, and removes their machines.
func (n *Network) Close() error {
	err := n.Heal()
	for _, m := range n.members {
		m.Kill()
		err = errors.Join(err, ip("netns del "+host(m)))
	}
	for _, f := range n.closers {
		f()
	}
	return err
}

// place returns a Place for a namespace: it calls f on a thread that is in this namespace.
func place(name string) Place {
	return func(f func() error) error {
		runtime.LockOSThread()
		own, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			runtime.UnlockOSThread()
			return err
		}
		defer func() { _ = own.Close() }()
		there, err := os.Open("/run/netns/" + name)
		if err == nil {
			err = errors.Join(unix.Setns(int(there.Fd()), unix.CLONE_NEWNET), there.Close())
		}
		if err == nil {
			err = f()
		}
		if back := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); back != nil {
			return errors.Join(err, back) // the thread stays locked, and ends with its goroutine
		}
		runtime.UnlockOSThread()
		return err
	}
}
