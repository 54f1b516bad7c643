//go:build e2e && linux

package network

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/test/process"
)

// lab is the network of one test. Each member runs in a namespace that acts as its machine. A link
// connects it to a router, which is another namespace. Clients run there. The router forwards the
// packets between members, so it can drop those of one pair in one direction, without an error for
// the sender.
type lab struct {
	t      testing.TB
	name   string // prefix of the names of its namespaces
	router string
	cuts   []string // routing rules, in the order in which they were added
}

var labs atomic.Int64

func newLab(t testing.TB) *lab {
	l := &lab{t: t, name: fmt.Sprintf("%s%d-", prefix, labs.Add(1))}
	l.router = l.name + "net"
	l.namespace(l.router)
	require.NoError(t, place(l.router)(func() error {
		return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
	}))
	return l
}

func (l *lab) namespace(name string) {
	l.t.Helper()
	l.ip("netns", "add", name)
	l.t.Cleanup(func() { l.ip("netns", "del", name) })
	l.ip("-n", name, "link", "set", "lo", "up")
}

// machine makes a namespace for a member.
func (l *lab) machine(m *process.Member, number int) {
	name := l.name + m.Name
	l.namespace(name)
	router, own := fmt.Sprintf("198.18.%d.1", number), fmt.Sprintf("198.18.%d.2", number)
	l.ip("-n", l.router, "link", "add", "name", port(m), "type", "veth", "peer", "name", "eth0",
		"netns", name)
	l.ip("-n", l.router, "addr", "add", router+"/30", "dev", port(m))
	l.ip("-n", l.router, "link", "set", port(m), "up")
	l.ip("-n", name, "addr", "add", own+"/30", "dev", "eth0")
	l.ip("-n", name, "link", "set", "eth0", "up")
	l.ip("-n", name, "route", "add", "default", "via", router)
	m.Client, m.Peer, m.Place = own+":2379", own+":2380", place(name)
}

// port returns the name of the router's end of a member's link.
func port(m *process.Member) string { return "to-" + m.Name }

func host(m *process.Member) string {
	h, _, _ := strings.Cut(m.Client, ":")
	return h
}

// cut drops all packets from one member to the others.
func (l *lab) cut(from *process.Member, to ...*process.Member) {
	l.t.Helper()
	for _, m := range to {
		rule := fmt.Sprintf("from %s to %s blackhole", host(from), host(m))
		l.cuts = append(l.cuts, rule)
		l.ip(strings.Fields("-n " + l.router + " rule add " + rule)...)
	}
}

// part drops all packets between a member and the others, in both directions.
func (l *lab) part(m *process.Member, others ...*process.Member) {
	l.t.Helper()
	l.cut(m, others...)
	for _, o := range others {
		l.cut(o, m)
	}
}

// heal removes all cuts.
func (l *lab) heal() {
	l.t.Helper()
	for _, rule := range l.cuts {
		l.ip(strings.Fields("-n " + l.router + " rule del " + rule)...)
	}
	l.cuts = nil
}

// unplug disconnects a machine from the network, and plug connects it again.
func (l *lab) unplug(m *process.Member) {
	l.t.Helper()
	l.ip("-n", l.router, "link", "set", port(m), "down")
}
func (l *lab) plug(m *process.Member) {
	l.t.Helper()
	l.ip("-n", l.router, "link", "set", port(m), "up")
}

func qdisc(namespace, device, kind string, how ...string) (out []byte, err error) {
	return exec.Command("tc", append([]string{"-n", namespace, "qdisc", "replace", "dev", device,
		"root", kind}, how...)...).CombinedOutput()
}

// limit bounds the bytes per second that a member receives. It skips the test if the kernel cannot.
func (l *lab) limit(m *process.Member, rate int64) {
	out, err := qdisc(l.router, port(m), "tbf", "rate", fmt.Sprint(rate, "bps"), "burst", "1mb",
		"latency", "200ms")
	if err != nil {
		l.t.Skipf("SKIP: the kernel cannot limit a link: %s", out)
	}
}

func (l *lab) ip(args ...string) {
	l.t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		l.t.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// place returns a Place for a namespace: it calls f on a thread that is in this namespace.
func place(name string) process.Place {
	return func(f func() error) error {
		runtime.LockOSThread()
		own, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			runtime.UnlockOSThread()
			return err
		}
		defer unix.Close(own)
		there, err := unix.Open("/run/netns/"+name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			runtime.UnlockOSThread()
			return err
		}
		defer unix.Close(there)
		if err := unix.Setns(there, unix.CLONE_NEWNET); err != nil {
			runtime.UnlockOSThread()
			return err
		}
		err = f()
		if back := unix.Setns(own, unix.CLONE_NEWNET); back != nil {
			return errors.Join(err, back) // the thread stays locked, and ends with its goroutine
		}
		runtime.UnlockOSThread()
		return err
	}
}
