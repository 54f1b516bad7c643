//go:build e2e

package platforms

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

var arm64 = flag.String("arm64", "", "the program for linux/arm64, which runs under qemu-aarch64")

// Each member runs on each of three machines, with the files that the machine before has written.
func TestMembersOfTwoArchitecturesAgree(t *testing.T) {
	if *arm64 == "" {
		t.Skip("name the second program with -arm64")
	}
	machines := []struct {
		emulator []string
		program  string
	}{
		{nil, process.Binary},
		{[]string{"qemu-aarch64"}, *arm64},
		{[]string{"qemu-aarch64", "-p", "65536"}, *arm64}, // the page size of some servers
	}
	g := &process.Group{T: t}
	for i, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name)
		m.Under, m.Program = machines[i].emulator, machines[i].program
		g.Members = append(g.Members, m)
	}
	g.Start()
	load, clients := startLoad(t, g)
	for shift := 1; shift < len(machines); shift++ {
		for i, m := range g.Members {
			load.GoesOn(10, clients...)
			if shift == 1 {
				m.Stop() // it saves its index
			} else {
				m.Kill() // it must read its log
			}
			next := machines[(i+shift)%len(machines)]
			m.Under, m.Program = next.emulator, next.program
			m.Start()
		}
	}
	load.GoesOn(10, clients...)
	load.Finish(workload.Etcd(g.Connect()))
	g.Agree()

	c := g.Connect()
	last, err := c.Put(testtime.Context(t), "last", "")
	require.NoError(t, err)
	_, err = c.Compact(testtime.Context(t), last.Header.Revision-1, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	g.Agree()
}
