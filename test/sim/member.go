package sim

import (
	"fmt"
	"syscall"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/test/misread"
)

const (
	tick          = 100 * time.Millisecond
	electionTicks = 10
	minLeaseTTL   = 2
	serverVersion = "3.7.0"
	noMessage     = raftpb.MessageType(-1)
)

var machineConfig = machine.Config{MinLeaseTTLSeconds: minLeaseTTL, MaxLearners: 2,
	KeepRequests: 200}

// machineConfig returns the configuration of machines that check those of the members. If all
// members repeat writes alike, only the clients' history can show it.
func (s *system) machineConfig() machine.Config {
	c := machineConfig
	c.Sabotage.RepeatWrites = s.sabotage.Machine.RepeatWrites
	return c
}

// member is one member with its disk, and what the checks know about it. A process runs it.
type member struct {
	misreads misread.Fault

	s  *system
	w  *world
	n  int // its index in system.members
	id cluster.Member
	// first are the members of a new cluster. A member that joins has none.
	first []cluster.Member
	// box is its computer in a run with autopilot, otherwise nil.
	box *box

	// This state survives a crash.
	disk       *vfstest.Memory
	flushed    uint64 // the index up to which the database is durable
	promised   promises
	remembered []cluster.Progress
	// installing is the index of the snapshot that is being installed, 0 if there is none.
	installing uint64
	joined     bool // it belongs to the cluster, or belonged to it once
	stopped    bool // it was removed and never starts again
	life       int  // counts starts and stops; events of an earlier life are ignored
	up         bool
	tried      []*raftpb.Entry // applying them has failed; some may be in the database
	wrong      bool            // its database may have a wrong record
	copied     *vfstest.Memory // copy of the disk before its log was damaged; nil if it was not
	// wallOffset is the error of the wall clock.
	wallOffset time.Duration
	space

	// This state belongs to the present life.
	process
	data
	clock   clock
	paused  time.Duration  // the member does nothing before this time
	backlog []func() error // work that arrived during a pause
	// armed is the time of the replica's next tick if an event for it is scheduled, otherwise 0.
	armed         time.Duration
	alarm         int                          // counts these events; only the last one is valid
	stopping      bool                         // it answers nobody any more and ends soon
	closed        bool                         // its host stops and has closed the transport
	tickets       map[*replica.Ticket]struct{} // without an answer
	loopBusyUntil time.Duration                // when the last function queued by onLoop runs

	failed                bool          // the member cannot write any more
	failedSince           time.Duration // since when
	lastEntryAfterFailure uint64        // its last entry one second after the failure
	databaseFailed        bool          // the database refuses all batches
	unreadable            bool          // the database cannot be read while entries are applied
	healing               bool          // another member's database takes the place of its own
	hub                   *watch.Hub
	paths                 *watch.Paths
	replica               *replica.Replica
	shared                *replica.Shared
	out                   replica.Output
	counted               replica.Stats // the proposals that the report already contains

	writing
	applying
	leading
	crashAfter raftpb.MessageType // the member loses power after it sends a message of this type
	shown      int64              // the newest revision that a serializable read has returned
	// shownTree is the newest index of the v2 API that a serializable read has returned.
	shownTree uint64
}

// newMember creates a member that has no disk yet.
func (s *system) newMember(learner bool) *member {
	n := len(s.members)
	m := &member{s: s, w: s.w, n: n, disk: vfstest.NewMemory()}
	m.id = cluster.Member{PeerURLs: []string{fmt.Sprintf("http://m%d:2380", n)},
		Name: fmt.Sprintf("m%d", n), IsLearner: learner}
	m.id.ID = cluster.MemberID(m.id.PeerURLs, "sim", 0)
	s.members = append(s.members, m)
	s.net.grow()
	return m
}

// newLife begins a life of the member, in which nothing is open yet.
func (m *member) newLife() {
	m.life++
	m.s.lives++
	m.data = data{fs: vfstest.NewFaults(m.disk, m.s.lives), received: map[uint64]*machine.Machine{}}
	m.process = m.s.newProcess(m)
}

// boot starts the member from its disk.
func (m *member) boot() error {
	m.newLife()
	disturbed := !m.s.settling && m.w.chance(m.s.plan.crashBoot)
	if disturbed {
		m.disturbStart()
	}
	var there []string // databases, before the start looks at them
	if m.copied != nil {
		there = databaseNames(m.disk)
	}
	rec, err := m.openData()
	if err != nil && m.copied != nil {
		m.w.note("%v refuses to open its data: %v", m, err)
		m.checkRefused(there)
		m.disk, m.copied = m.copied, nil
		m.newLife()
		rec, err = m.openData()
	}
	if err != nil && disturbed {
		m.w.note("%v cannot start: %v", m, err)
		m.w.after(m.w.span(time.Second), m.reboot)
		return nil
	}
	m.copied = nil
	m.failed = false
	m.databaseFailed = false
	m.unreadable = false
	m.healing = false
	if err != nil {
		fail("boot", "%v: opening the data: %w", m, err)
	}
	if m.installing != 0 && m.installing == rec.Start.Index {
		m.w.note("%v completes the installation of the snapshot at index %d", m, m.installing)
		m.s.rep.Prepared++
	}
	m.installing = 0
	m.checkRecovered(rec)
	m.applying = applying{}
	m.truth().restored(m)
	m.tried = nil
	return m.start(rec)
}

func (m simulated) start(rec *wal.Recovered) (err error) {
	if m.w.chance(50) {
		for _, e := range rec.Entries {
			if e.GetIndex() <= rec.HardState.GetCommit() {
				if _, err := m.apply([]*raftpb.Entry{e}); err != nil {
					return err
				}
			}
		}
	}
	v := m.machine.View()
	m.hub = watch.NewHub(m, v.KV.Rev(), 2)
	m.paths = watch.NewPaths(m, v.Tree.Index)
	m.started(rec)
	cfg := m.config(rec)
	cfg.Remembered = m.remembered
	if m.replica, err = replica.New(cfg); err != nil {
		fail("boot", "%v: starting the replica: %w", m, err)
	}
	m.shared = m.replica.Shared()
	m.measure()
	m.later(m.w.between(10*time.Millisecond, 300*time.Millisecond), m.compact)
	m.later(witnessEvery, m.hearWitnesses)
	return m.pump()
}

// started begins the checks of a life, after the replay of the log.
func (m *member) started(rec *wal.Recovered) {
	m.counted = replica.Stats{}
	m.writing = writing{current: replica.NewWrite(m.s.sabotage.Write),
		uncommitted: map[*replica.AppendJob]time.Duration{}}
	m.leading = leading{heard: map[uint64]time.Duration{}, active: map[cluster.ID]time.Duration{}}
	m.entries = rec.Start.Index + uint64(len(rec.Entries))
	m.shown = 0
	m.shownTree = 0
	m.crashAfter = noMessage
	m.backlog = nil
	m.stopping, m.closed = false, false
	m.tickets = map[*replica.Ticket]struct{}{}
	m.paused = 0
	m.armed = 0
	m.loopBusyUntil = 0
	m.notified = m.machine.Applied()
	m.conf = m.machine.View().Cluster.ConfState()
	m.clock = clock{rate: 1 + (2*m.w.rng.Float64()-1)*m.s.plan.skew, since: m.w.now}
	m.renewing = map[int64]int{}
	m.resetLeases()
	m.up = true
	m.w.note("%v starts, life %d: applied %d, entries %d to %d, commit %d, term %d", m, m.life,
		m.machine.Applied(), rec.Start.Index,
		int(rec.Start.Index)+len(rec.Entries), rec.HardState.GetCommit(), rec.HardState.GetTerm())
	m.later(m.w.span(tick), m.inspect)
}

// disturbStart lets one of the first disk operations of a life fail or lose power.
func (m *member) disturbStart() {
	r := vfstest.Rule{Op: pick(m.w, []vfstest.Op{vfstest.OpWrite, vfstest.OpSync, vfstest.OpSyncDir,
		vfstest.OpCreate,
		vfstest.OpRename, vfstest.OpTruncate, vfstest.OpOpen, vfstest.OpRead, vfstest.OpList,
		vfstest.OpRemove}),
		Skip: m.w.rng.IntN(4), Times: 1}
	if m.w.chance(50) {
		r.Err = pick(m.w, []error{syscall.EIO, syscall.ENOSPC})
	} else {
		r.Delay = 1
		m.fs.Sleep(func(time.Duration) { panic(crashed{m}) })
	}
	m.fs.Add(r)
}

const compareEvery = 5 * time.Second

// config returns the configuration of the member's replica.
func (m *member) config(rec *wal.Recovered) replica.Config {
	p, v := &m.s.plan, m.machine.View()
	appends := 1
	if !p.batchProposals {
		appends = 1000
	}
	return replica.Config{
		ID:             m.id.ID,
		LargeBytes:     p.largeBytes,
		HardState:      rec.HardState,
		Entries:        rec.Entries,
		Start:          replica.Position{Index: rec.Start.Index, Term: rec.Start.Term},
		View:           v,
		FirstID:        m.s.lives << 32,
		RequestTimeout: requestTimeout,
		MaxAppends:     appends,
		FlushEvery:     p.flushEvery,
		ApplyGap:       p.applyGap,
		Sabotage:       m.s.sabotage.Replica,
		Settings: replica.Settings{
			Raft: replica.Raft{
				Tick:          tick,
				ElectionTicks: electionTicks,
				PreVote:       p.preVote,
				SuspectEarly:  p.suspectEarly && !m.etcd(),
				KeepEntries:   p.keepEntries,
				// In every other life, most recent entries are only on the disk.
				SpareBytes: [...]int64{0, 512}[(m.n+int(m.life))%2],
			},
			Name:            m.id.Name,
			Version:         serverVersion,
			CompareEvery:    compareEvery,
			CheckEvery:      20 * time.Second,
			CheckAtStart:    1 << 20,
			StrictChecks:    p.strict,
			DowngradeEvery:  5 * time.Second,
			MaxRequestBytes: maxRequest,
			RedirectClients: p.redirects && !m.etcd(),
			QuotaBytes:      p.quota,
			Autopilot:       m.autopilot(),
		},
	}
}

// crash cuts the member's power. Data that was not synced may be lost, torn or complete.
func (m *member) crash() {
	loss := vfstest.Loss{KeepPercent: m.w.rng.IntN(101), TornPercent: m.w.rng.IntN(40)}
	if m.w.chance(30) {
		loss = vfstest.Loss{}
	}
	m.crashWith(loss)
}

func (m *member) crashWith(loss vfstest.Loss) {
	seed := m.w.rng.Uint64()
	m.w.note("%v crashes: keeps %d%%, tears %d%%, %v", m, loss.KeepPercent, loss.TornPercent,
		m.progress())
	m.flushPart()
	m.disk = m.disk.Crash(seed, loss)
	m.s.rep.Crashes++
	m.die()
}

// kill ends the member's process. Data that was written to the log survives, synced or not. Data
// that the databases had in memory is lost.
func (m *member) kill() {
	m.w.note("%v is killed: %v", m, m.progress())
	m.flushPart()
	m.dropFiles()
	m.s.rep.Kills++
	m.die()
}

// progress describes how far the member's database is.
func (m *member) progress() string {
	if m.machine == nil {
		return "it was starting"
	}
	return fmt.Sprintf("database at index %d, durable %d", m.machine.Applied(), m.flushed)
}

// die completes a crash or a kill, and schedules the restart.
func (m *member) die() {
	m.end()
	m.s.reportDown(m)
	rest := m.w.between(0, 500*time.Millisecond)
	if m.crashAfter != noMessage {
		rest /= 10
	}
	if m.w.chance(15) && !m.s.settling {
		rest = m.w.between(time.Second, 6*time.Second)
	}
	m.w.after(rest, m.reboot)
}

// end stops the process. Its scheduled events will do nothing.
func (m *member) end() {
	m.up = false
	m.life++
	m.backlog = nil
	m.leadTerm = 0
	m.ended()
}

func (m *member) reboot() {
	if !m.up && !m.stopped && m.joined {
		must(m.boot())
	}
}

// KV implements watch.Source.
func (m *member) KV() mvcc.View { return m.machine.View().KV }

func (m *member) truth() *truth { return m.s.truth }
