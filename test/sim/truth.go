package sim

import (
	"bytes"
	"slices"
	"sort"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// truth is the reference for all checks. It holds every entry that any member has applied, and the
// effects of these entries on a machine that never crashes.
type truth struct {
	s       *system
	eng     *mem.Engine
	machine *machine.Machine
	known   []known // entry i has index i+1
	sum     effectHashes
	byID    map[uint64]uint64 // the index of each command, by request ID
	results map[uint64]machine.Result
	changes []wire.Change
	keys    map[string][]version
	terms   map[uint64]leadership
	notices []notice // that were sent
	leases  leaseBook
	tree    *treeModel
	quotas  *quotaModel
}

// known is an applied entry.
type known struct {
	entry *raftpb.Entry
	first time.Duration // when the first member applied it
	sum   effectHashes  // hashes of all effects up to this entry
	state uint64        // hash of the state after this entry
}

// version is the value of a key from a revision on.
type version struct {
	rev   int64
	value string // "" if the key was deleted
}

// leadership names the leader of a term, and the life in which it leads.
type leadership struct {
	id   cluster.ID
	life int // 0 if only other members have reported this leader
}

func newTruth(s *system) *truth {
	t := &truth{s: s, eng: mem.New(), byID: map[uint64]uint64{},
		results: map[uint64]machine.Result{}, keys: map[string][]version{},
		terms: map[uint64]leadership{}, tree: newTreeModel(),
		quotas: &quotaModel{now: map[string]int{}, rules: map[string]*limits.Rule{}, rep: &s.rep}}
	t.leases = leaseBook{s: s, now: map[int64]*leaseRecord{}, byRequest: map[uint64]*leaseRecord{},
		revokes: map[uint64]bool{}}
	var err error
	t.machine, err = machine.Open(s.machineConfig(), t.eng)
	must(err)
	return t
}

// applied checks that a member has applied the same entries as the other members, with the same
// effects.
func (t *truth) applied(m *member, entries []*raftpb.Entry) {
	t.learn(m, entries)
	t.compare(m, m.machine.Applied()%hashEvery == 0)
}

// learn adds entries that are new, and checks that the others are the same as before.
func (t *truth) learn(m *member, entries []*raftpb.Entry) {
	for _, e := range entries {
		i := int(e.GetIndex()) - 1
		switch {
		case i > len(t.known):
			fail("committed entries", "%v applied entry %d, but the last known entry is %d", m, i+1,
				len(t.known))
		case i == len(t.known):
			t.extend(e)
		default:
			old := t.known[i].entry
			if old.GetTerm() != e.GetTerm() || old.GetType() != e.GetType() ||
				!bytes.Equal(old.GetData(), e.GetData()) {
				fail("committed entries",
					"%v: entry %d differs from the one applied first: term %d, want %d", m,
					i+1, e.GetTerm(), old.GetTerm())
			}
		}
	}
}

// extend adds an entry that no member has applied before.
func (t *truth) extend(e *raftpb.Entry) {
	var eff machine.Effects
	before := t.machine.View()
	must(t.machine.Apply([]*raftpb.Entry{e}, &eff))
	t.sum.add(&eff)
	t.known = append(t.known, known{entry: e, first: t.s.w.now, sum: t.sum,
		state: stateHash(t.eng, t.machine.View(), t.unhashed())})
	for _, r := range eff.Results {
		if r.ID == 0 {
			continue // an entry of the bootstrap
		}
		if at := t.byID[r.ID]; at != 0 {
			fail("exactly once", "request %d is in the log twice, at index %d and at index %d",
				r.ID, at,
				e.GetIndex())
		}
		t.byID[r.ID] = e.GetIndex()
		t.results[r.ID] = r
	}
	for _, c := range eff.Changes {
		t.changes = append(t.changes, c)
		v := version{rev: c.Rev.Main}
		if !c.Deleted() {
			v.value = c.KV.Fields().Value
		}
		t.keys[c.KV.Key()] = append(t.keys[c.KV.Key()], v)
	}
	t.leases.effects(&eff, before)
	t.tree.applied(command(e), &eff, before.Tree.Index)
	t.quotas.applied(command(e), &eff, t.machine.View())
	for _, cc := range eff.Conf {
		t.s.fleet.checkChange(cc, before.Cluster.Members())
		t.s.membersChanged(cc)
	}
	for {
		if _, _, due := t.machine.Compaction(); !due {
			return
		}
		_, _, err := t.machine.CompactStep(100)
		must(err)
	}
}

// command returns the command in an entry, or an empty one if the entry has none.
func command(e *raftpb.Entry) (c wire.Command) {
	if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 {
		var err error
		c, err = wire.ParseCommand(e.GetData())
		must(err)
	}
	return c
}

// compare compares the effects that a member has seen with the truth at the same index. If
// wholeState is set, it also compares the member's whole state.
func (t *truth) compare(m *member, wholeState bool) {
	at := m.machine.Applied()
	if at == 0 || m == t.s.misreader {
		return
	}
	k := &t.known[at-1]
	if m.sum != k.sum {
		fail("state",
			"%v: applying the entries up to %d had other effects than expected: %v, want %v", m,
			at, m.sum, k.sum)
	}
	if !wholeState || m.isSpoilt() {
		return
	}
	h := stateHash(m.machine.Engine(), m.machine.View(), t.unhashed())
	if h != k.state && m.s.plan.etcd {
		// A snapshot from the etcd can tell a member of it before the log does.
		h = stateHash(m.machine.Engine(), m.machine.View(), t.unhashed(), besideEtcd)
	}
	if h != k.state {
		if int(at) == len(t.known) {
			fail("state", "%v: the state at index %d is wrong: %s", m, at,
				difference(m.machine.Engine(), t.eng))
		}
		fail("state", "%v: the state at index %d is wrong", m, at)
	}
}

// restored checks a state that a member has loaded from its disk or received as a snapshot.
func (t *truth) restored(m *member) {
	at := m.machine.Applied()
	if at == 0 {
		m.sum = effectHashes{}
		return
	}
	// A member that could not read its database may have made the first entries of its last batch
	// durable, and sent this state.
	for _, o := range m.s.members {
		for _, e := range o.tried {
			if i := e.GetIndex(); i <= at && int(i) == len(t.known)+1 {
				t.learn(o, []*raftpb.Entry{e})
			}
		}
	}
	if int(at) > len(t.known) {
		fail("committed entries",
			"%v has the state at index %d, but no member has applied an entry after %d",
			m, at, len(t.known))
	}
	m.sum = t.known[at-1].sum
	t.compare(m, true)
}

// leads records the leader of a term, and checks that each term has only one.
func (t *truth) leads(m *member, leader cluster.ID, term uint64) {
	if leader == 0 {
		return
	}
	if leader != m.id.ID && slices.Contains(t.notices, notice{leader, term}) {
		return
	}
	l := leadership{id: leader}
	if leader == m.id.ID {
		l.life = m.life
	}
	old, ok := t.terms[term]
	if !ok {
		t.terms[term] = l
		return
	}
	if old.id != l.id || old.life != 0 && l.life != 0 && old.life != l.life {
		fail("one leader a term",
			"%v: %v (life %d) leads in term %d, but %v (life %d) leads in it, too", m,
			t.s.name(l.id), l.life, term, t.s.name(old.id), old.life)
	}
	if old.life == 0 {
		t.terms[term] = l
	}
}

// notice is a heartbeat with which a removed member tells the last voter of its removal
// (replica/node/removed_leader.go). The voter takes it for that of a leader, but the sender does
// not lead: entries or snapshots from it in this term would fail the check.
type notice struct {
	from cluster.ID
	term uint64
}

// sent checks a message before it leaves a member.
func (t *truth) sent(m *member, msg *raftpb.Message) {
	if msg.GetType() == raftpb.MsgHeartbeat &&
		slices.Equal(m.conf.GetVoters(), []uint64{msg.GetTo()}) {
		t.notices = append(t.notices, notice{m.id.ID, msg.GetTerm()})
		return
	}
	switch msg.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
		t.leads(m, m.id.ID, msg.GetTerm())
	case raftpb.MsgPreVote:
	default: // a MsgVote waits for the disk, so its configuration may be outdated
		return
	}
	if to := msg.GetTo(); !slices.Contains(m.conf.GetVoters(), to) &&
		!slices.Contains(m.conf.GetLearners(), to) {
		fail("configuration", "%v sent %v to %v, which is not in the sender's configuration",
			m, msg.GetType(), t.s.name(cluster.ID(to)))
	}
}

// valueAt returns the value and the mod revision of a key at a revision.
func (t *truth) valueAt(key string, rev int64) (value string, mod int64) {
	vs := t.keys[key]
	i := sort.Search(len(vs), func(i int) bool { return vs[i].rev > rev })
	if i == 0 || vs[i-1].value == "" {
		return "", 0
	}
	return vs[i-1].value, vs[i-1].rev
}

// firstApplied returns when a command was first applied. ok is false if it never was.
func (t *truth) firstApplied(id uint64) (time.Duration, bool) {
	i, ok := t.byID[id]
	if !ok {
		return 0, false
	}
	return t.known[i-1].first, true
}

// membersChanged starts a member that was added by a membership change.
func (s *system) membersChanged(cc *raftpb.ConfChange) {
	m := s.member(cc.GetNodeId())
	if m == nil {
		return // the change was refused
	}
	s.rep.Conf++
	s.w.note("%v: %v", cc.GetType(), m)
	if cc.GetType() == raftpb.ConfChangeRemoveNode || m.joined || m.box != nil {
		return
	}
	m.joined = true
	s.w.after(s.w.span(500*time.Millisecond), m.reboot)
}

// marshalConf encodes a membership change as in the log.
func marshalConf(cc *raftpb.ConfChange) []byte {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(cc)
	must(err)
	return b
}

// unhashed returns the key of the history if a snapshot from an etcd can change it.
func (t *truth) unhashed() string {
	if t.s.plan.etcd {
		return "cairnHistory"
	}
	return ""
}
