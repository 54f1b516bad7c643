//go:build e2e && linux

package network

import (
	"time"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

const callTimeout = 2 * time.Second

// load has clients that read and write. Some run on the machine of a member, use only this member,
// and have its name. The others run on the router, and know all members.
type load struct{ *workload.Load }

// crowd is the number of clients: those that use one member, and those that know all members.
type crowd struct {
	staying, free int
	patient       bool // they give up no call before the test does
}

func startLoad(s *scene, n crowd) *load {
	l := workload.Start(s.t, workload.Config{Seed: s.seed, Timeout: callTimeout})
	if l.History = s.history; n.patient {
		l.Timeout = testtime.Patience
	}
	for _, m := range s.Members {
		for range n.staying {
			l.Add(m.Name, workload.Etcd(m.Connect()))
		}
	}
	for range n.free {
		l.Add("", workload.Etcd(s.Connect()))
	}
	return &load{l}
}

func names(members []*process.Member) (all []string) {
	for _, m := range members {
		all = append(all, m.Name)
	}
	return all
}

// goesOn waits for more writes through some members, or through any.
func (l *load) goesOn(via ...*process.Member) { l.GoesOn(50/max(1, len(via)), names(via)...) }

// gap returns the longest time since from in which no write through these members succeeded.
func (l *load) gap(from time.Duration, via ...*process.Member) time.Duration {
	return l.Gap(from, names(via)...)
}

// writeTimes returns how long the writes through these members have taken since from.
func (l *load) writeTimes(from time.Duration, via ...*process.Member) (out []time.Duration) {
	for _, o := range l.Writes(from, names(via)...) {
		out = append(out, o.Ret-o.Call)
	}
	return out
}
