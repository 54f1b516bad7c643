// Package machine is the replicated state machine. It executes the entries of the log: each one
// changes keys, leases, alarms, users, limits or members. It stores the state in an engine, and
// returns what has happened.
//
// The same entries must give the same state on every member, however they are grouped into calls of
// Apply. So the package uses no clock, no random numbers, no goroutines, no network, no log, and
// never depends on the order of a map.
package machine

import (
	"encoding/json"
	"fmt"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/marks"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/state/once"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// newestStorage is the newest version of the database schema, as etcd names it.
const newestStorage = "3.7.0"

var (
	metaIndex          = []byte("consistent_index")
	metaTerm           = []byte("term")
	metaConfState      = []byte("confState")
	metaStorageVersion = []byte("storageVersion")
	clusterDowngrade   = []byte("downgrade")
)

// Apply frees memory after each batch: it works on minMoves records, and on three more for each
// change.
const minMoves = 16

// commitBytes is the size from which Apply commits between two entries. Small entries can write
// much, and the engine refuses a batch above engine.MaxBatchBytes.
const commitBytes = 4 << 20

// partBytes is the size of the written records after which ApplyPart returns.
const partBytes = 2 * commitBytes

// Config must be the same on all members of a cluster, except for Keyspace.
type Config struct {
	MinLeaseTTLSeconds int64
	MaxLearners        int
	KeepRequests       int // number of writes whose request IDs are remembered; 0 for once.Keep
	Keyspace           mvcc.Options
	Sabotage           Sabotage
	// Misread is nil, or a fault for tests: the machine executes the command that it returns.
	Misread func(command []byte) []byte
}

// Machine is the state machine. Only one goroutine may call its methods, except for View.
type Machine struct {
	cfg    Config
	eng    engine.Engine
	kv     *mvcc.Store
	leases *lease.Table
	alarms alarms
	config *cluster.Table
	tree   *v2tree.Tree
	auth   *auth.Table
	limits *limits.Table
	ops    commandOps

	requests *once.Table
	marks    *marks.Table
	history  *history.History
	digests  digest.History[digest.Sum]
	writes   digest.Keyspace
	answers  answers
	endings  endings.List
	ended    endings.Cause // set when the present command has deleted keys

	applied   uint64
	term      uint64
	storage   string
	downgrade Downgrade
	mirror    string // prefix of the mirrored v2 keys, "" for no mirror
	at        uint64 // index of the entry that is being applied
	batch     engine.Batch
	view      atomic.Pointer[View]

	compactions pastCompactions
	pending     pendingCompaction
	// survivors are the records that the last compaction has left. It is nil if that is not known.
	survivors *engine.Tally
}

// Downgrade is the state of a downgrade, as etcd stores it.
type Downgrade struct {
	TargetVersion string `json:"target-version"`
	Enabled       bool   `json:"enabled"`
	// RiseTo is the version up to which the operator has asked the leader to raise the version of
	// the cluster. An entry that sets the version, and does not lower it, ends the request. An etcd
	// ignores the field.
	RiseTo string `json:"rise-to,omitempty"`
}

// View is the whole state after an entry. It never changes.
type View struct {
	KV             mvcc.View
	Leases         lease.View
	Alarms         []Alarm
	Cluster        *cluster.View
	Tree           *v2tree.View
	Auth           *auth.View
	Limits         *limits.Set      // nil if there are none
	History        *history.History // nil until the upgrade is finished
	TreeStats      v2tree.Stats
	StorageVersion string // version of the database schema; "" before 3.6
	Downgrade      Downgrade
	Mirror         string // prefix of the mirrored v2 keys, "" for no mirror
	Repeats        bool   // writes can be repeated by their request ID
	BesideEtcd     bool   // each CORRUPT alarm stops the writes of all members
	MaxLearners    int    // of this member's Config
	Applied        uint64
	Term           uint64 // term of the last entry in the view
	// Endings differ between members: they come from the entries that this machine has applied.
	Endings endings.List
	// Marks lack those of the entries that an etcd or an earlier release has applied.
	Marks marks.List

	digests     digest.History[digest.Sum]
	writes      digest.Keyspace
	compactions pastCompactions
}

// Open reads the state from an engine.
func Open(cfg Config, eng engine.Engine) (*Machine, error) {
	m := &Machine{cfg: cfg, eng: eng}
	var err error
	if m.history, err = readHistory(eng, historyRecord); err != nil {
		return nil, err
	}
	if m.leases, err = lease.Open(eng); err != nil {
		return nil, err
	}
	if m.kv, err = cfg.Keyspace.Open(eng, m.leases); err != nil {
		return nil, err
	}
	if m.alarms, err = openAlarms(eng); err != nil {
		return nil, err
	}
	if m.config, err = cluster.Open(eng); err != nil {
		return nil, err
	}
	if m.tree, err = v2tree.Open(eng); err != nil {
		return nil, err
	}
	if m.auth, err = auth.Open(eng); err != nil {
		return nil, err
	}
	if m.limits, err = limits.Open(eng); err != nil {
		return nil, err
	}
	if m.requests, err = once.Open(eng, cfg.KeepRequests); err != nil {
		return nil, err
	}
	if m.marks, err = marks.Open(eng, cfg.keepMarks()); err != nil {
		return nil, err
	}
	if m.tree.Unused() {
		m.tree.Rest(m.config.View().Changes())
	}
	m.mirror = openMirror(m.tree.View())
	if cfg.MaxLearners > 0 {
		m.config.MaxLearners = cfg.MaxLearners
	}
	if m.applied, err = metaNumber(eng, metaIndex); err != nil {
		return nil, err
	}
	if m.term, err = metaNumber(eng, metaTerm); err != nil {
		return nil, err
	}
	b, _, err := eng.Get(engine.Meta, metaStorageVersion)
	if err != nil {
		return nil, err
	}
	m.storage = string(b)
	if m.applied == 0 {
		m.storage = newestStorage // initialise will set it with the first entry
	}
	b, ok, err := eng.Get(engine.Cluster, clusterDowngrade)
	if err != nil {
		return nil, err
	}
	if ok {
		if err := json.Unmarshal(b, &m.downgrade); err != nil {
			return nil, fmt.Errorf("machine: downgrade record: %w", err)
		}
	}
	m.publish()
	return m, nil
}

// View returns the state after the last Apply.
func (m *Machine) View() *View { return m.view.Load() }

// Applied returns the index of the last entry that was applied.
func (m *Machine) Applied() uint64 { return m.applied }

// Engine returns the engine that stores the state.
func (m *Machine) Engine() engine.Engine { return m.eng }

func (m *Machine) publish() {
	m.recordDigest()
	kv := m.kv.View()
	m.endings.ForgetBefore(kv.WithUnremoved().CompactRev()) // the local history has saved those
	m.view.Store(&View{KV: kv, Leases: m.existing(m.leases.View(), kv), Alarms: m.alarms.list(),
		Cluster: m.config.View(),
		Tree:    m.tree.View(), Auth: m.auth.View(), Limits: m.limits.View(),
		TreeStats: m.tree.Stats(), StorageVersion: m.storage, Downgrade: m.downgrade,
		Mirror: m.mirror, History: m.history, MaxLearners: m.config.MaxLearners,
		Repeats: m.requests.On(), BesideEtcd: m.requests.BesideEtcd(), digests: m.digests,
		writes: m.writes, compactions: m.compactions, Applied: m.applied, Term: m.term,
		Endings: m.endings, Marks: m.marks.List()})
}

// peekLeases returns the leases with their keys. The view is valid until the next write.
func (m *Machine) peekLeases() lease.View { return m.existing(m.leases.Peek(), m.kv.Peek()) }

// existing hides the keys of large deletions that are still attached to their leases.
func (m *Machine) existing(leases lease.View, kv mvcc.View) lease.View {
	if !m.kv.Sweeping() {
		return leases
	}
	return leases.Existing(kv.Has)
}

// Apply executes the entries in order, and adds what has happened to eff. An error means that the
// engine has failed or that an entry is unknown (UnknownEntryError). The machine must not be used
// after an error.
func (m *Machine) Apply(entries []*raftpb.Entry, eff *Effects) error {
	for {
		n, err := m.ApplyPart(entries, eff)
		if entries = entries[n:]; err != nil || len(entries) == 0 {
			return err
		}
	}
}

// ApplyPart is Apply for the first n entries. It ends when their effects hold much memory: a short
// entry can write or read many values. The caller passes the effects on, and calls it again.
func (m *Machine) ApplyPart(entries []*raftpb.Entry, eff *Effects) (n int, err error) {
	fresh, written := m.applied == 0, 0
	m.answers.beginBatch(m.View().KV, eff.Postpone)
	for ; n < len(entries) && written < partBytes && !m.answers.full(); n++ {
		e := entries[n]
		if e.GetIndex() <= m.applied {
			continue
		}
		if m.batch == nil {
			m.batch = m.eng.NewBatch()
		}
		if fresh {
			m.initialise()
			fresh = false
		}
		if err := m.entry(e, eff); err != nil {
			return n, err
		}
		// Only now, because a txn may commit the batch before its own changes.
		m.setHistory(historyAfter(m.history, e, m.kv.Rev()))
		m.applied, m.term = e.GetIndex(), e.GetTerm()
		m.recordDigest()
		if m.batch.Bytes() >= commitBytes {
			written += m.batch.Bytes()
			if err := m.commitBatch(); err != nil {
				return n, err
			}
		}
	}
	changes := m.kv.TakeChanges()
	if len(eff.Changes) == 0 {
		eff.Changes = changes
	} else {
		eff.Changes = append(eff.Changes, changes...)
	}
	eff.Events = append(eff.Events, m.tree.TakeEvents()...)
	if err := m.commitBatch(); err != nil {
		return n, err
	}
	m.kv.FreeMemory(minMoves + 3*len(changes))
	m.publish()
	return n, nil
}

// Replay is Apply for entries whose results nobody needs. It leaves out the long reads.
func (m *Machine) Replay(entries []*raftpb.Entry) error {
	for len(entries) > 0 {
		n, err := m.ApplyPart(entries, &Effects{Postpone: true})
		if err != nil {
			return err
		}
		entries = entries[n:]
	}
	return nil
}

// commitBatch commits the open batch. The batch also contains the applied index, so that changes
// and index are stored together.
func (m *Machine) commitBatch() error {
	if m.batch == nil {
		return nil
	}
	b := m.batch
	m.batch = nil
	if sabotage.On(m.cfg.Sabotage.IndexBeforeEntry) {
		first := m.eng.NewBatch()
		SetApplied(first, m.applied, m.term)
		if err := m.eng.Commit(first); err != nil {
			return err
		}
	}
	m.kv.EndBatch(b)
	SetApplied(b, m.applied, m.term)
	return m.eng.Commit(b)
}

func (m *Machine) initialise() {
	m.setStorage(newestStorage)
	m.auth.Initialise(m.batch)
}

func (m *Machine) entry(e *raftpb.Entry, eff *Effects) error {
	m.at = e.GetIndex()
	switch e.GetType() {
	case raftpb.EntryNormal:
		if len(e.GetData()) == 0 {
			// A refused membership change also leaves an empty entry, but without a new term.
			if e.GetTerm() > m.term {
				eff.NewTerm = e.GetTerm()
				eff.Leases = append(eff.Leases, LeaseEvent{What: LeaseTermBegan})
			}
			return nil
		}
		data := e.GetData()
		if m.cfg.Misread != nil {
			data = m.cfg.Misread(data)
		}
		c, err := wire.ParseCommand(data)
		if err != nil || !c.Kind.Known() {
			return &UnknownEntryError{Index: e.GetIndex(), Kind: c.Kind}
		}
		r := Result{ID: c.ID, Kind: c.Kind, Term: e.GetTerm()}
		if w, ok := m.namedWrite(&c); ok {
			err = m.once(&c, &w, &r, eff)
		} else {
			err = m.command(&c, &r, eff)
		}
		if err == errUnknownCommand {
			return &UnknownEntryError{Index: e.GetIndex(), Kind: c.Kind}
		}
		if err != nil {
			return err
		}
		m.kv.End()
		m.noteEnding(&c, &r)
		m.answers.endCommand(&r)
		m.ops.end(&r, eff)
		if r.Rev == 0 { // else the write has taken effect before, and has its revision
			r.Rev = m.kv.Rev()
		}
		eff.Results = append(eff.Results, r)
		return nil
	case raftpb.EntryConfChange:
		cc := &raftpb.ConfChange{}
		if err := proto.Unmarshal(e.GetData(), cc); err != nil {
			cc = &raftpb.ConfChange{Type: raftpb.ConfChangeUpdateNode.Enum(),
				NodeId: new(uint64(0))}
		}
		r := Result{ID: cc.GetId(), Kind: KindConfChange, Term: e.GetTerm()}
		if r.Err = m.config.Check(cc); r.Err == nil {
			if r.Err = m.config.Apply(m.batch, cc); r.Err == nil {
				indexes := 1
				if cc.GetType() == raftpb.ConfChangeRemoveNode {
					indexes = 2 // etcd also stores that the member was removed
					// It may be the etcd that has kept the version down: see
					// docs/decisions/log.md#the-cluster-version.
					if err := m.endRise(); err != nil {
						return err
					}
				}
				m.countMemberChange(indexes, cluster.CountsInV2(cc))
				if cc.GetType() == raftpb.ConfChangeAddNode ||
					cc.GetType() == raftpb.ConfChangeAddLearnerNode {
					m.requests.Stop(m.batch) // the new member may be an etcd
				}
				if err := m.saveConfState(); err != nil {
					return err
				}
			}
		}
		if r.Err != nil {
			// raft must be told about the entry. This change has no effect.
			cc = &raftpb.ConfChange{Type: cc.GetType().Enum(), NodeId: new(uint64(0))}
		}
		eff.Conf = append(eff.Conf, cc)
		r.Rev = m.kv.Rev()
		eff.Results = append(eff.Results, r)
		return nil
	default: // a change of several members at once, which neither etcd nor cairn writes
		return &UnknownEntryError{Index: e.GetIndex()}
	}
}

// UnknownEntryError reports an entry that this version cannot execute. The member must stop: if it
// skipped the entry, its data would differ from that of the other members.
type UnknownEntryError struct {
	Index uint64
	Kind  wire.Kind // the field number of the command, 0 if the entry is no command
}

func (e *UnknownEntryError) Error() string {
	return fmt.Sprintf("entry %d of the log has a kind that this version does not know (%d): "+
		"a newer member has written it; upgrade this member", e.Index, e.Kind)
}

func (m *Machine) saveConfState() error {
	return SetConfState(m.batch, m.config.View().ConfState())
}

// SetConfState stores the members that raft knows, where an etcd looks for them.
func SetConfState(batch engine.Batch, cs *raftpb.ConfState) error {
	b, err := json.Marshal(confState{cs.Voters, cs.Learners, false})
	if err != nil {
		return err
	}
	batch.Set(engine.Meta, metaConfState, b)
	return nil
}

// confState has the members in the form in which etcd stores them for raft.
type confState struct {
	Voters    []uint64 `json:"voters,omitempty"`
	Learners  []uint64 `json:"learners,omitempty"`
	AutoLeave bool     `json:"auto_leave"`
}
