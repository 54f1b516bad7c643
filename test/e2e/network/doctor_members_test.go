//go:build e2e && linux

package network

import (
	"syscall"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
)

// join adds a member to the cluster, and starts it.
func (p *patient) join(name, how string) {
	m := process.NewMember(p.t, name)
	p.do("member", "add", name, "--peer-urls", m.PeerURL(), how)
	p.Members = append(p.Members, m)
	m.Launch("--initial-cluster", p.Initial(), "--initial-cluster-state", "existing")
}

var memberFailures = []failure{{
	name: "killed member", code: "no-answer", severe: true,
	what: "^member c .*connection refused", advice: "^start it",
	cause: func(p *patient) func() {
		m := p.start(3)
		m.Kill()
		return func() { m.Start() }
	},
}, {
	name: "frozen leader", code: "no-answer", severe: true,
	what: "^member .*no answer in time", advice: "repair its machine",
	cause: func(p *patient) func() {
		p.start(3)
		m := p.Leader()
		p.endpoints, p.flags = p.Others(m)[0].URL(), []string{"--command-timeout=2s"}
		m.Signal(syscall.SIGSTOP)
		return func() { m.Signal(syscall.SIGCONT) }
	},
}, {
	name: "all members down", code: "no-answer", severe: true,
	what: "^http.*, http.*connection refused", advice: "Start the member",
	cause: func(p *patient) func() {
		p.start(3)
		p.endpoints = p.Members[0].URL() + "," + p.Members[1].URL()
		for _, m := range p.Members {
			m.Kill()
		}
		return p.Start
	},
}, {
	name: "lost majority", cheap: true, code: "no-leader", severe: true,
	what: "majority is lost: .* 2 of 3 .*refused", advice: "^start them",
	cause: func(p *patient) func() {
		p.start(3)
		p.enableUsers()
		p.Members[1].Kill()
		p.Members[2].Kill()
		return func() {
			p.Members[1].Launch()
			p.Members[2].Launch()
		}
	},
}, {
	name: "majority lost for good", code: "no-leader", severe: true,
	what: "majority is lost", advice: "cairn recover.*docs/guide/recovery.md",
	cause: func(p *patient) func() {
		p.start(3)
		p.Members[1].Kill()
		p.Members[2].Kill()
		p.Members = p.Members[:1]
		p.restart() // a restart is what people try first
		return func() { p.restart("--force-new-cluster") }
	},
}, {
	name: "isolated member", code: "not-connected", severe: true,
	what: "^member c .*not connected to member a .*, member b", advice: "routes and firewalls",
	cause: func(p *patient) func() {
		s, m := p.inLab(nothing)
		s.must(s.net.Part(m, p.Others(m)...))
		return s.heal
	},
}, {
	// TCP needs both directions, so neither member can connect.
	name: "one-way partition of packets", code: "not-connected", severe: true,
	what: `^member a .*not connected to member c \(\w+\): the network`, advice: "both directions",
	cause: func(p *patient) func() {
		s, m := p.inLab(nothing)
		s.must(s.net.Mute(m, p.Members[0]))
		return s.heal
	},
}, {
	name: "one-way partition by a firewall", code: "one-way-network", severe: true,
	what: "^member c .*cannot be reached by member a .*, member b", advice: "^open the peer port",
	cause: func(p *patient) func() {
		s, m := p.inLab(nothing)
		s.must(s.net.Block(m, 2380))
		return s.heal
	},
}, {
	name: "closed client port", code: "no-answer", severe: true,
	what: ":2379: does not answer", advice: "still reach member c .*firewall",
	cause: func(p *patient) func() {
		s, m := p.inLab(nothing)
		s.must(s.net.Block(m, 2379))
		return s.heal
	},
}, {
	name: "clock skew", code: "clocks",
	what: "^member c .*its clock is .*s ahead", advice: "synchronize it",
	cause: func(p *patient) func() {
		m := p.plan(3)
		m.Program = programAhead(p.t, 30)
		p.Start()
		return func() { useTodaysProgram(m) }
	},
}, {
	name: "mixed versions", code: "several-versions",
	what: release.Previous + `[^;]*: member c \(\w+\)`, advice: "^upgrade",
	cause: func(p *patient) func() {
		old, err := release.Build(release.Previous)
		require.NoError(p.t, err)
		m := p.plan(3)
		for _, each := range p.Members {
			each.Program = old
		}
		p.Start()
		for _, other := range p.Others(m) {
			useTodaysProgram(other)
		}
		return func() {
			useTodaysProgram(m)
			p.do("upgrade", "finish")
		}
	},
}, {
	name: "member that never started", code: "not-started", severe: true,
	what: "never been started", advice: "remove it",
	cause: func(p *patient) func() {
		p.start(3)
		p.do("member", "add", "d", "--peer-urls", "http://"+process.FreeAddr(p.t))
		return nil
	},
}, {
	name: "forgotten learner", code: "learner",
	what: "^member c .*learner", advice: "^promote it",
	cause: func(p *patient) func() {
		p.plan(2)
		p.Start()
		p.join("c", "--learner")
		return nil
	},
}, {
	name: "two voters", code: "two-voters",
	what: "two voting members", advice: "member add .* --auto-promote",
	cause: func(p *patient) func() {
		p.plan(2)
		p.Start()
		return func() { p.join("c", "--auto-promote") }
	},
}, {
	name: "endpoints of two clusters", code: "several-clusters", severe: true,
	what: "2 different clusters", advice: "only one cluster in --endpoints",
	cause: func(p *patient) func() {
		p.endpoints = p.start(1).URL() + "," + process.StartSingle(p.t).URL()
		return func() { p.endpoints = "" }
	},
}}

func useTodaysProgram(m *process.Member) {
	m.Stop()
	m.Program = ""
	m.Start()
}
