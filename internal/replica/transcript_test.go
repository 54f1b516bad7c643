package replica_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestTranscripts plays the files in testdata. Each shows in plain text what the members of a
// cluster decide: the events of their replicas, and the answers to callers. Everything but time
// costs nothing: messages arrive at once, and disks are as fast as a file says. Update the files
// with -rewrite, and read them.
//
//	cluster 3               three members, a to c; a leads
//	cluster 3 c             the same, but c is cut off from the beginning
//	run 2s                  time passes
//	put a k                 a client asks member a to put a key
//	v2put a k               ... through the v2 API
//	grant a 7 5             ... to grant lease 7 with a TTL of 5 s
//	renew a 7               ... to renew it
//	read a                  ... for a linearizable read
//	move a b                ... to make b the leader
//	add a d, promote a d    ... to add member d as a learner, to make it a voter
//	add-etcd a d            ... to add member d as a voter, which is an etcd
//	add-etcd-down a d       the same, but d does not start before start-etcd d
//	put-both a k            a client asks member a to put a key through both APIs at once
//	blind a                 a does not know which members are etcds
//	remove a b              ... to remove member b
//	keep 1m                 members made from now on keep so much history
//	check 1m                ... compare their present data so often while they lead
//	spoil a                 some of a's data are wrong from now on
//	load a 1m               ... to put a key every 300 ms; the answers are not shown
//	disk a slow=100ms       syncs of a's log take so long; slow=0s ends that
//	health                  changes of the verdicts on health are shown from now on
//	cut a                   a is cut off from the others
//	join a                  it is not any more
//	hold a                  the next proposal of a stays on its way
//	release a               it arrives
//	revision a              shows the revision and the last applied log index of a
//	fail a                  a's log fails for good
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		cryptotest.SetGlobalRandom(t, 1) // raft draws election timeouts
		s := &stage{t: t, spoilt: map[cluster.ID]uint32{}}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.out.Reset()
			s.command(d.Cmd, d.CmdArgs)
			s.settle()
			if s.out.Len() == 0 {
				return "nothing is decided\n"
			}
			return s.out.String()
		})
	})
}

const (
	tick    = 100 * time.Millisecond
	timeout = 7 * time.Second
)

// stage is a cluster without network, disks and goroutines.
type stage struct {
	t       *testing.T
	now     time.Duration
	members []*actor
	out     strings.Builder
	keep    replica.Retention
	check   time.Duration
	quota   int64
	spoilt  map[cluster.ID]uint32 // hashes of members whose data are wrong

	showsHealth bool
}

// actor is one member.
type actor struct {
	s       *stage
	name    string
	id      cluster.ID
	machine *machine.Machine
	r       *replica.Replica
	work    replica.Output
	inbox   []*raftpb.Message
	writes  []write
	answers []replica.Answer
	written int           // number of writes so far
	slow    time.Duration // how long a sync takes
	cut     bool
	holds   bool // its next proposal goes to held
	held    *raftpb.Message
	failed  bool
	etcd    bool          // it has no use for entries of the v2 API
	blind   bool          // it does not know which members are etcds
	sent    cluster.ID    // the last member that needed a snapshot
	since   time.Duration // since when it is connected with the others
}

type write struct {
	job  *replica.AppendJob
	done time.Duration
}

func (s *stage) actor(name string) *actor {
	i := slices.IndexFunc(s.members, func(a *actor) bool { return a.name == name })
	require.GreaterOrEqual(s.t, i, 0, "no member is called %s", name)
	return s.members[i]
}

func (s *stage) name(id cluster.ID) string {
	for _, a := range s.members {
		if a.id == id {
			return a.name
		}
	}
	return "nobody"
}

// say writes a line, with names in the place of members' IDs.
func (s *stage) say(who, what string) {
	for _, a := range s.members {
		what = strings.ReplaceAll(what, a.id.String(), a.name)
	}
	fmt.Fprintf(&s.out, "%6.2f %s: %s\n", s.now.Seconds(), who, what)
}

func identity(name string) cluster.Member {
	m := cluster.Member{PeerURLs: []string{"http://" + name + ":2380"}, Name: name}
	m.ID = cluster.MemberID(m.PeerURLs, "test", 0)
	if name == "a" {
		m.ID >>= 8 // the lowest ID wins the first election
	}
	return m
}

// start adds a member, with the entries that its log begins with.
func (s *stage) start(name string, entries []*raftpb.Entry) {
	mc, err := machine.Open(machine.Config{MinLeaseTTLSeconds: 2}, mem.New())
	require.NoError(s.t, err)
	hs := &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)),
		Commit: new(uint64(len(entries)))}
	if len(entries) > 0 {
		var eff machine.Effects
		require.NoError(s.t, mc.Apply(entries, &eff))
	}
	v := mc.View()
	a := &actor{s: s, name: name, id: identity(name).ID, machine: mc, since: s.now}
	a.r, err = replica.New(replica.Config{ID: a.id, HardState: hs, Entries: entries, View: v,
		FirstID:        uint64(len(s.members)+1) << 32,
		RequestTimeout: timeout,
		Settings: replica.Settings{Raft: replica.Raft{Tick: tick, ElectionTicks: 10, PreVote: true},
			Name: name, Version: "3.7.0", DowngradeEvery: 5 * time.Second,
			CheckAtStart: 1 << 20, StrictChecks: true, Retention: s.keep,
			CheckEvery: s.check, QuotaBytes: s.quota}})
	require.NoError(s.t, err)
	s.members = append(s.members, a)
}

func (s *stage) command(cmd string, args []datadriven.CmdArg) {
	arg := func(i int) string { return args[i].Key }
	number := func(i int) (n int64) {
		_, err := fmt.Sscan(arg(i), &n)
		require.NoError(s.t, err)
		return n
	}
	switch cmd {
	case "cluster":
		var first []cluster.Member
		for i := range number(0) {
			first = append(first, identity(string(rune('a'+i))))
		}
		entries, err := cluster.BootstrapEntries(first)
		require.NoError(s.t, err)
		for _, m := range first {
			s.start(m.Name, entries)
		}
		for _, late := range args[1:] {
			s.actor(late.Key).cut = true
		}
		s.run(3 * time.Second)
	case "keep":
		if n, err := strconv.ParseInt(arg(0), 10, 64); err == nil {
			s.keep.Revisions = n
			return
		}
		d, err := time.ParseDuration(arg(0))
		require.NoError(s.t, err)
		s.keep.Period = d
	case "check":
		d, err := time.ParseDuration(arg(0))
		require.NoError(s.t, err)
		s.check = d
	case "health":
		s.showsHealth = true
	case "spoil":
		s.spoilt[identity(arg(0)).ID] = 1
	case "run":
		d, err := time.ParseDuration(arg(0))
		require.NoError(s.t, err)
		s.run(d)
	case "load":
		d, err := time.ParseDuration(arg(1))
		require.NoError(s.t, err)
		for end := s.now + d; s.now < end; {
			s.actor(arg(0)).propose("", wire.KindPut, &pb.PutRequest{Key: []byte("load")})
			s.run(300 * time.Millisecond)
		}
	case "put":
		s.actor(arg(0)).propose("put "+arg(1), wire.KindPut, &pb.PutRequest{Key: []byte(arg(1))})
	case "v2put":
		a := s.actor(arg(0))
		q := wire.V2Request{Method: wire.V2Put, Path: "/1/" + arg(1)}
		a.submit("v2put "+arg(1), wire.KindV2, q.Append(nil))
	case "grant":
		s.actor(arg(0)).propose("grant "+arg(1), wire.KindLeaseGrant,
			&pb.LeaseGrantRequest{ID: number(1), TTL: number(2)})
	case "renew":
		a := s.actor(arg(0))
		a.r.Renew(a.ticket("renew "+arg(1)), number(1))
	case "read":
		a := s.actor(arg(0))
		a.r.Read(a.ticket("read"))
	case "move":
		a := s.actor(arg(0))
		a.r.MoveLeader(a.ticket("move to "+arg(1)), identity(arg(1)).ID)
	case "add":
		m := identity(arg(1))
		m.Name, m.IsLearner = "", true
		s.change(arg(0), "add "+arg(1), replica.MemberChange{Type: raftpb.ConfChangeAddLearnerNode,
			Member: m})
		s.settle()
		s.start(arg(1), nil)
	case "add-etcd":
		m := identity(arg(1))
		m.Name = ""
		s.change(arg(0), "add "+arg(1), replica.MemberChange{Type: raftpb.ConfChangeAddNode,
			Member: m})
		s.settle()
		s.start(arg(1), nil)
		s.actor(arg(1)).etcd = true
	case "add-etcd-down":
		m := identity(arg(1))
		m.Name = ""
		s.change(arg(0), "add "+arg(1), replica.MemberChange{Type: raftpb.ConfChangeAddNode,
			Member: m})
	case "start-etcd":
		s.start(arg(0), nil)
		s.actor(arg(0)).etcd = true
	case "put-both":
		s.command("put", args)
		s.command("v2put", args)
	case "blind":
		s.actor(arg(0)).blind = true
	case "promote":
		s.change(arg(0), "promote "+arg(1), replica.MemberChange{
			Type: raftpb.ConfChangeAddNode, Member: cluster.Member{ID: identity(arg(1)).ID},
			Promote: true})
	case "remove":
		s.change(arg(0), "remove "+arg(1), replica.MemberChange{
			Type: raftpb.ConfChangeRemoveNode, Member: cluster.Member{ID: identity(arg(1)).ID}})
	case "disk":
		d, err := time.ParseDuration(args[1].Vals[0])
		require.NoError(s.t, err)
		s.actor(arg(0)).slow = d
	case "cut", "join":
		a := s.actor(arg(0))
		a.cut, a.since = cmd == "cut", s.now
	case "hold":
		s.actor(arg(0)).holds = true
	case "release":
		m := s.actor(arg(0)).held
		to := s.actor(s.name(cluster.ID(m.GetTo())))
		to.inbox = append(to.inbox, m)
	case "revision":
		v := s.actor(arg(0)).machine.View()
		s.say(arg(0), fmt.Sprintf("revision %d, log index %d", v.KV.Rev(), v.Applied))
	case "fail":
		a := s.actor(arg(0))
		a.failed = true
		a.r.Failed(true, fmt.Errorf("input/output error"))
	default:
		s.t.Fatalf("unknown command %q", cmd)
	}
}

func (s *stage) change(who, what string, c replica.MemberChange) {
	a := s.actor(who)
	a.r.ChangeMember(s.now, a.ticket(what), c)
}

func (a *actor) propose(what string, kind wire.Kind, m proto.Message) {
	body, err := proto.Marshal(m)
	require.NoError(a.s.t, err)
	a.submit(what, kind, body)
}

func (a *actor) submit(what string, kind wire.Kind, body []byte) {
	c := wire.Command{ID: a.r.Shared().NextID(), Kind: kind, Body: body}
	if err := a.r.Shared().Submit(a.ticket(what), c.ID, wire.AppendCommand(nil, &c),
		0); err != nil {
		a.s.say(a.name, fmt.Sprintf("%s is refused: %v", what, err))
	}
}

func (a *actor) ticket(what string) *replica.Ticket {
	return &replica.Ticket{Owner: what, Since: a.s.now, Deadline: a.s.now + timeout}
}

// wall is the time of day.
func (s *stage) wall() int64 { return v2tree.Permanent + int64(s.now) }

// run lets time pass, a tick at a time.
func (s *stage) run(d time.Duration) {
	for end := s.now + d; s.now < end; {
		s.now += tick
		for _, a := range s.members {
			a.observePeers()
			a.r.Tick(s.now, s.wall())
		}
		s.settle()
	}
}

// settle carries out all work that there is.
func (s *stage) settle() {
	for busy := true; busy; {
		busy = false
		for _, a := range s.members {
			busy = a.step() || busy
		}
	}
}

func (a *actor) observePeers() {
	var all []replica.PeerState
	for _, b := range a.s.members {
		if _, known := a.machine.View().Cluster.Member(b.id); known && b != a {
			all = append(all, replica.PeerState{ID: b.id, Cairn: !b.etcd, Etcd: b.etcd && !a.blind,
				Active: !a.cut && !b.cut, ActiveSince: max(a.since, b.since)})
			if !b.etcd {
				all[len(all)-1].Level = wire.CurrentLevel
			}
		}
	}
	a.r.Peers(all)
}

// step brings the replica what has happened and carries out its work. It reports whether there was
// any.
func (a *actor) step() (busy bool) {
	s := a.s
	for _, m := range a.inbox {
		a.readAsEtcd(m)
		a.r.Receive(m)
		busy = true
	}
	a.inbox = a.inbox[:0]
	for len(a.writes) > 0 && a.writes[0].done <= s.now {
		a.r.Appended(s.now, a.writes[0].job)
		a.writes = a.writes[1:]
		a.written++
		busy = true
	}
	require.NoError(s.t, a.r.Work(s.now, &a.work))
	out := &a.work
	for _, e := range out.Events {
		if _, health := e.(*replica.HealthChanged); !health || s.showsHealth {
			s.say(a.name, replica.Describe(e))
		}
	}
	for _, m := range out.Send {
		if a.holds && m.GetType() == raftpb.MsgProp {
			a.holds, a.held = false, proto.Clone(m).(*raftpb.Message)
			continue
		}
		for _, b := range s.members {
			if b.id == cluster.ID(m.GetTo()) && !a.cut && !b.cut {
				b.inbox = append(b.inbox, proto.Clone(m).(*raftpb.Message))
			}
		}
	}
	for _, m := range out.Snapshots { // none arrives
		if to := cluster.ID(m.GetTo()); to != a.sent {
			a.sent = to
			s.say(a.name, "sends "+to.String()+" a snapshot")
		}
		a.r.SnapshotSent(cluster.ID(m.GetTo()), false)
	}
	for _, j := range out.Append {
		done := s.now
		if n := len(a.writes); n > 0 {
			done = a.writes[n-1].done
		}
		if j.MustSync || j.Mark != nil {
			done += a.slow
		}
		a.writes = append(a.writes, write{j, done})
	}
	for _, j := range out.Apply {
		a.apply(j)
	}
	a.answer(out.Answers)
	for _, q := range out.Ask {
		if q.Kind == poll.AskDigest {
			sum, err := s.actor(s.name(q.To)).machine.View().DigestReport(q.Since, q.Index)
			a.r.Replied(s.now, poll.Reply{Question: q, Err: err, Digest: sum})
			continue
		}
		if q.Kind == poll.AskVersion && s.actor(s.name(q.To)).cut {
			a.r.Replied(s.now, poll.Reply{Question: q, Err: wire.ErrTimeout})
			continue
		}
		a.r.Replied(s.now, poll.Reply{Question: q, Version: "3.7.0",
			Hash: machine.KVHash{Rev: q.Rev, CompactRev: q.CompactRev, Hash: s.spoilt[q.To]}})
	}
	if out.Flush {
		a.r.Flushed(s.now, a.machine.View())
	}
	return busy || len(out.Send)+len(out.Append)+len(out.Apply)+len(out.Answers)+len(out.Ask)+
		len(out.Events) > 0
}

// readAsEtcd shows the entries that an etcd gets and has no use for.
func (a *actor) readAsEtcd(m *raftpb.Message) {
	if !a.etcd || m.GetType() != raftpb.MsgApp {
		return
	}
	for _, e := range m.GetEntries() {
		if c, err := wire.ParseCommand(e.GetData()); err == nil && c.Kind == wire.KindV2 {
			a.s.say(a.name, fmt.Sprintf("passes over a v2 write, index %d", e.GetIndex()))
		}
	}
}

func (a *actor) apply(j *replica.ApplyJob) {
	var eff machine.Effects
	require.NoError(a.s.t, a.machine.Apply(j.Entries, &eff))
	answers := a.r.Shared().Claim(eff.Results, a.machine.View().Applied, nil)
	a.r.Applied(a.s.now, j, replica.Report{View: a.machine.View(), Conf: eff.Conf,
		Leases: eff.Leases, NewTerm: eff.NewTerm})
	a.answer(answers)
}

func (a *actor) answer(all []replica.Answer) {
	a.answers = append(a.answers, all...)
	for _, x := range all {
		if x.Ticket.Owner == "" {
			continue
		}
		err, text := x.Err, "done"
		switch {
		case x.Result != nil:
			err = x.Result.Err
		case x.Ask != 0:
			text = "ask the leader, " + a.s.name(x.Ask)
		case strings.HasPrefix(x.Ticket.Owner.(string), "renew"):
			text = fmt.Sprintf("%d s", x.Seconds[0])
		}
		if err != nil {
			text = err.Error()
		}
		a.s.say(a.name, fmt.Sprintf("  %s: %s", x.Ticket.Owner, text))
	}
}

// While a group of revokes waits for the disk, ticks add no further groups before clients' writes.
func TestOneGroupOfRevokesAtATime(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	s := &stage{t: t}
	s.command("cluster", []datadriven.CmdArg{{Key: "1"}})
	a := s.actor("a")
	for id := range int64(3 * replica.MinRevokes) {
		a.propose("", wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: id + 1, TTL: 2})
	}
	s.settle()
	s.run(2*time.Second - tick)
	a.slow = 5 * tick
	s.run(4 * tick)
	require.Equal(t, replica.MinRevokes, strings.Count(s.out.String(), "LeaseExpired"))
	s.run(5 * tick)
	require.Equal(t, replica.MinRevokes*5/2, strings.Count(s.out.String(), "LeaseExpired"),
		"the group after a slow one is larger")
	s.run(2 * time.Second)
	require.Equal(t, 3*replica.MinRevokes, strings.Count(s.out.String(), "LeaseExpired"))
}
