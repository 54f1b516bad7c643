package replica

import (
	"cmp"
	"math"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/contacts"
	"github.com/cairn-kv/cairn/internal/replica/health"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/internal/replica/retention"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// tasksEvery is the time between two rounds of a leader's periodic work.
	tasksEvery = time.Second
	// scanEvery is the time between two looks at v2 keys that expire, timeouts and the member's own
	// announcement. Leases are scanned at each tick.
	scanEvery = contacts.ScanEvery

	// DefaultFlushBytes is the usual Config.FlushBytes.
	DefaultFlushBytes = 48 << 20
	defaultFlushEvery = 20 * time.Second
)

// Replica decides for one member. One goroutine owns it. No method waits.
//
// now is the time since the replica was made; it never goes back.
type Replica struct {
	cfg     Config
	node    *node.Node
	drained node.Output
	shared  *Shared
	pending Output // handed out by the next Work
	err     error  // raft refused its own work; the next Work returns it

	view  *machine.View // as of the last Applied, Replaced or RefreshView
	peers []PeerState

	leadership
	failures
	flushing
	snapshots
	versions
	judging  judging
	contacts *contacts.Book
	measured measurement
	history  *retention.Schedule
	withheld withheld
	polls    poll.Polls
	checker  *integrity.Checker
	reads    reads
	leases   leaseRequests
	answers  []Answer // scratch
	queued   bool     // the replica has queued a command that raft was not given yet
	writing  int      // append jobs under way
	wrote    bool     // a write of the log has ended since the last Work
	lastScan time.Duration
	lastTask time.Duration

	compacting bool // an automatic compaction has no answer yet
	spaceWatch quota.Watch
	indexWatch quota.IndexWatch

	newestProposal newestProposal
	commitSigns    commitSigns

	published time.Duration // when the member last proposed its name and URLs
	open      bool          // the cluster knows them, and clients may come
	dataLost  bool          // DataLost was reported
	waitsFor  []cluster.ID  // as OlderCopy has reported last
	raisedIn  uint64        // the last term in which raiseRestored has proposed

	heldConf []*raftpb.ConfChange // of sabotageConf
}

// PeerState is what is known of the connection with another member.
type PeerState = roster.Peer

// Report is the effect of an apply job. The replica keeps its slices.
type Report struct {
	View    *machine.View
	Conf    []*raftpb.ConfChange // refused ones as changes that do nothing
	Leases  []machine.LeaseEvent
	NewTerm uint64
}

// New makes a replica from what was recovered. Call Work next: an only voter elects itself at once.
func New(cfg Config) (*Replica, error) {
	cfg.MaxAppends = cmp.Or(cfg.MaxAppends, 1)
	cfg.FlushEvery = cmp.Or(cfg.FlushEvery, defaultFlushEvery)
	if cfg.FlushBytes <= 0 {
		cfg.FlushBytes = DefaultFlushBytes
	}
	applied := cfg.View.Applied
	r := &Replica{cfg: cfg, view: cfg.View, shared: newShared(&cfg)}
	r.cfg.View, r.cfg.Entries = nil, nil // they are large, and the replica outlives them
	r.shared.keepChanges = cfg.Sabotage.RepeatChanges
	if hs := cfg.HardState; hs.GetCommit() < applied {
		// The log does not know yet that what the database holds is committed. A mark needs that.
		r.commit = &raftpb.HardState{Term: new(hs.GetTerm()), Vote: new(hs.GetVote()),
			Commit: new(applied)}
	}
	var err error
	raft := cfg.node()
	r.contacts = contacts.New(contacts.Config{Options: cfg.Autopilot, Name: cfg.Name,
		ElectionTimeout: r.electionTimeout(), Sabotage: cfg.Sabotage.Autopilot})
	raft.Priority = r.contacts.Priority
	if r.node, err = node.New(raft); err != nil {
		return nil, err
	}
	// A member that joins after a recovery may be an etcd, which would skip the raise.
	if err := r.node.Forget(machine.LastRaise(cfg.Entries)); err != nil {
		return nil, err
	}
	r.judging.tracker = health.New(health.Config{Tick: cfg.Tick,
		ElectionTimeout: r.electionTimeout(), RequestTimeout: cfg.RequestTimeout})
	r.checker = newChecker(r)
	r.history = retention.New(cfg.Retention, cfg.Notes.Revisions)
	r.flushed = applied
	r.resetDeadlines(0)
	r.runLeaseClock(0)
	r.membersChanged()
	r.publishStatus()
	return r, nil
}

// Shared returns the part that other goroutines may use.
func (r *Replica) Shared() *Shared { return r.shared }

// Tick tells that time has passed. Call it at NextTick or later. wall is the time of day in
// nanoseconds of unix time; keys of the v2 API end by it.
func (r *Replica) Tick(now time.Duration, wall int64) {
	if r.leases.resume != 0 && now < r.node.NextTick() {
		r.scanLeases(now) // nothing else is due
		return
	}
	r.node.Tick(now)
	r.tickLeaseClock(now)
	if r.judging.ticks != r.node.Ticks() {
		r.node.Probe(r.shared.Waiting() > 0)
		r.node.AllowPairReads(r.roster().OnlyCairns())
	}
	r.contacts.Tick(now, r.self())
	r.judging.reports = r.contacts.Reports(r.self(), r.judging.reports[:0])
	r.resumeWriting(now)
	r.reportDamage(now)
	r.expireTransfers(now)
	if r.commit != nil && r.writing == 0 {
		r.append(now, &AppendJob{}) // no entries have come that the commit index could ride with
	}
	r.scanLeases(now)
	r.repeatLost(now)
	r.guardIndex(now)
	if now-r.lastScan < scanEvery {
		return
	}
	r.lastScan = now
	r.expireV2(now, wall)
	r.repeatAfterEtcds(now)
	r.answers = r.shared.Expire(now, wire.ErrTimeout, r.answers[:0])
	for i := range r.answers {
		r.answers[i].Err = r.timeoutError(r.answers[i].Ticket.Since)
		if r.answers[i].Ticket.unsent() {
			r.answers[i].Err = wire.ErrTimeoutUnsent
		}
	}
	r.deliver(r.answers)
	r.failReads(wire.ErrTimeout, func(t *Ticket) bool { return t.Deadline <= now })
	r.endLeaseRequests(now, wire.ErrTimeout)
	r.discardSnapshots()
	r.publish(now)
	r.compactHistory(now)
	r.withdrawNoSpace(now)
	r.steer(now)
	if now-r.lastTask >= tasksEvery {
		r.tasks(now)
	}
}

// tasks does a member's periodic work, and that of a leader.
func (r *Replica) tasks(now time.Duration) {
	if r.failure() != nil {
		return
	}
	r.lastTask = now
	r.reportStorage()
	r.noteEtcd()
	r.checker.CompareAtStart(now)
	r.checker.CompareRegularly(now, r.acts())
	if !r.acts() {
		return
	}
	r.agreeOnVersions(now, r.newTerm)
	r.newTerm = false
	r.setMirror(now)
	r.startRequests()
	r.checker.EndAlarmsOfRemoved()
}

// NextTick is when Tick has something to do.
func (r *Replica) NextTick() time.Duration {
	if r.leases.resume != 0 {
		return min(r.leases.resume, r.node.NextTick())
	}
	return r.node.NextTick()
}

// Peers tells how this member is connected with the others. Call it before each Work that follows a
// change.
func (r *Replica) Peers(all []PeerState) {
	r.peers = append(r.peers[:0], all...)
	for _, p := range all {
		if p.ID == r.leader {
			r.leaderIsEtcd = !p.Cairn
		}
	}
}

func (r *Replica) roster() roster.Roster {
	return roster.Roster{ID: r.cfg.ID, View: r.view, Peers: r.peers, Node: r.node,
		Strict: r.cfg.StrictChecks}
}

// Receive takes a message of another member. The replica keeps it. A member that has failed takes
// no entries: it can never apply them, so they would fill its memory.
func (r *Replica) Receive(m *raftpb.Message) {
	r.noteLeaderMessage(m)
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgSnap, raftpb.MsgProp:
		if !r.takesEntries(m) && !sabotage.On(r.cfg.Sabotage.FailedTakesEntries) {
			return
		}
	}
	if m.GetType() == raftpb.MsgProp && r.roster().BesideEtcd() {
		// The peer may not know yet that an etcd has joined.
		if dropV2(m); len(m.Entries) == 0 {
			return
		}
	}
	_ = r.shared.Receive(r.node, m) // raft ignores messages that come too late
}

// PeerDown tells that nothing listens any more at the addresses of a member. If it led, this member
// calls an election without waiting for a timeout.
func (r *Replica) PeerDown(now time.Duration, id cluster.ID) {
	r.node.Tick(now)
	r.node.Down(id)
}

// Unreachable tells that messages to a member were dropped.
func (r *Replica) Unreachable(id cluster.ID) { r.node.Unreachable(id) }

// SnapshotSent tells that a snapshot has arrived at a member, or has not.
func (r *Replica) SnapshotSent(to cluster.ID, ok bool) {
	r.node.SnapshotSent(to, ok)
	r.contacts.SnapshotSent(to, ok)
}

// Appended tells that an append job is durable. Report every job once, in order, but for those that
// come after a failure of the log.
func (r *Replica) Appended(now time.Duration, j *AppendJob) {
	r.writing, r.wrote = r.writing-1, true
	if len(j.Entries) > 0 {
		r.judging.tracker.WriteEnded(now)
	}
	r.check(r.node.Appended(j))
}

// Applied tells that an apply job has had its effect. Report every job once, in order, and before
// the callers of Claim are told: they may ask for what the job has changed.
func (r *Replica) Applied(now time.Duration, j *ApplyJob, e Report) {
	r.setView(e.View)
	var bytes int64
	for _, entry := range j.Entries {
		bytes += int64(len(entry.GetData()))
	}
	r.unflushed += bytes
	r.shared.noteApplied(now, len(j.Entries), bytes)
	if len(e.Conf) > 0 {
		// Before raft knows of a new member, which may apply entries earlier than this one.
		r.shared.local.Store(false)
		r.membersChanged()
	}
	r.followLeases(now, e.Leases)
	if e.NewTerm != 0 {
		r.termBegan(now, e.NewTerm)
	}
	r.deliver(r.shared.takeOwn(r.view.Applied))
	r.check(r.node.Applied(j, r.sabotageConf(e.Conf)))
	r.check(r.node.Trim())
	if len(e.Conf) > 0 && r.acts() {
		r.checker.EndAlarmsOfRemoved()
	}
	if !r.open || len(e.Conf) > 0 {
		r.publish(now)
	}
}

// RefreshView takes a newer view of the same state, and ignores any other view. Between entries,
// the machine frees memory that the older view would keep.
func (r *Replica) RefreshView(v *machine.View) {
	if v.Applied == r.view.Applied && v.KV.Origin() == r.view.KV.Origin() {
		r.view = v
	}
}

// Replaced tells that another database is in use: that of a snapshot, or one from another member.
func (r *Replica) Replaced(now time.Duration, v *machine.View) {
	r.setView(v)
	r.checker.Replaced(r.quarantined())
	r.forgetDamage()
	r.marked = max(r.marked, v.Applied) // a heal flushes
	r.resetDeadlines(now)
	r.membersChanged()
	r.deliver(r.shared.Lose(wire.ErrTimeout, nil))
	r.publish(now)
}

// Work moves all work that is due into out, which it empties first. An error means that raft has
// refused its own work: call Failed.
func (r *Replica) Work(now time.Duration, out *Output) error {
	r.watchLeader(now)
	if r.newTerm {
		r.tasks(now) // at once: a new cluster has no version before
	}
	r.meetEtcd()
	if r.leases.scan {
		r.scanLeases(now)
	}
	for again := true; again && r.err == nil; again = r.queued || r.leaseRequestsDue() {
		r.serveLeaseRequests(now)
		r.queued = false
		if r.mayPropose() {
			r.propose(now)
		}
		for r.err == nil && r.drain(now) {
		}
		r.releaseReads()
		r.judgeHealth(now)
	}
	r.wrote = false
	r.askForFlush(now)
	r.pending.Measure = r.measured.due(now, r.view.Applied) &&
		!sabotage.On(r.cfg.Sabotage.MeasureOnce)
	r.publishStatus()
	r.silenceAfterLoss()
	r.pending.Ask = r.polls.Unsent(r.pending.Ask)
	out.reset()
	*out, r.pending = r.pending, *out
	err := r.err
	r.err = nil
	return err
}

// drain takes what raft wants done. It reports whether there may be more.
func (r *Replica) drain(now time.Duration) (again bool) {
	d, out := &r.drained, &r.pending
	r.raiseRestored(now)
	r.node.PreferEntries(r.shared.InUse() >= cmp.Or(r.cfg.LargeBytes, largeDatabase))
	held := r.holdsProposals()
	r.node.Drain(now, d)
	r.queued = r.queued || held && !r.holdsProposals()
	r.shared.catchingUp.Store(r.node.CatchingUp())
	for _, n := range d.Notices {
		r.leaderChanged(now, n)
	}
	r.readsDone(now, d.Reads)
	out.Send = append(out.Send, r.withoutV2(now, d.Send)...)
	out.Snapshots = append(out.Snapshots, d.Snapshots...)
	out.LogReads = append(out.LogReads, d.LogReads...)
	if d.Apply != nil {
		out.Apply = append(out.Apply, d.Apply)
	}
	switch j := d.Append; {
	case j == nil:
	case j.OnlyCommit() && (r.writing == 0 && !r.logFailed || !j.HasResponses()):
		// The commit index need not be durable on its own, so it is written with the next entries.
		// But responses must not overtake those of earlier writes.
		r.commit = cmp.Or(j.HardState, r.commit)
		r.check(r.node.Appended(j))
		return true
	default:
		r.append(now, j)
	}
	// A request for a read index may follow.
	return len(d.Reads) > 0 || len(d.Notices) > 0 || r.node.HasWork()
}

// append hands a job to the log, with the commit index that the log does not know yet.
func (r *Replica) append(now time.Duration, j *AppendJob) {
	if j.HardState == nil {
		j.HardState = r.commit
	}
	r.commit = nil
	if r.logFailed {
		return
	}
	if j.Snapshot != nil {
		// The log takes a lower mark behind this one for the end of an interrupted installation.
		r.marked = max(r.marked, j.Snapshot.GetMetadata().GetIndex())
	}
	if r.acksEarly(j) {
		r.check(r.node.Appended(j))
		j = &AppendJob{Entries: j.Entries, HardState: j.HardState, MustSync: j.MustSync,
			Mark: j.Mark}
		r.queued = true // raft has more to send
	}
	r.pending.Append = append(r.pending.Append, j)
	r.writing++
	if n := len(j.Entries); n > 0 {
		r.judging.tracker.WriteBegan(now, j.Entries[n-1].GetIndex())
	}
}

// mayPropose reports whether commands go to raft now. They wait while the log is written, so that
// many share the next write. But they wait for one write at most: entries from other members can
// keep the log busy all the time. They never wait for a write without entries. If that one hangs,
// only new entries can show that the other disks work.
func (r *Replica) mayPropose() bool {
	return r.mayWrite() && !r.holdsProposals() &&
		(r.judging.tracker.Writes() < r.cfg.MaxAppends || r.wrote)
}

// propose hands to raft what waits to be proposed.
func (r *Replica) propose(now time.Duration) {
	r.raiseRestored(now)
	lead := r.node.Status().Leader
	r.answers = r.shared.Propose(r.node, Route{
		Etcd: lead != 0 && !r.roster().RunsCairn(lead) &&
			!sabotage.On(r.cfg.Sabotage.RepeatBesideEtcd),
		Numbered: r.roster().Peer(lead).Cairn,
		HoldV2:   r.holdsV2(),
		Now:      now,
		Trip:     r.node.QuickestTrip(),
	}, r.answers[:0])
	r.deliver(r.answers)
}

// proposeOwn proposes a command of this member. If term is not 0, the command is dropped once the
// member does not lead in that term any more. t is nil if the replica does not wait for the effect.
// It reports whether the queue has taken the command.
func (r *Replica) proposeOwn(t *Ticket, term uint64, kind wire.Kind, m proto.Message) bool {
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		return false // no message of this package has invalid text
	}
	return r.proposeBody(t, term, kind, body)
}

func (r *Replica) proposeBody(t *Ticket, term uint64, kind wire.Kind, body []byte) bool {
	if sabotage.On(r.cfg.Sabotage.ForwardRevokes) {
		term = 0
	}
	me := auth.Member
	c := wire.Command{ID: r.shared.NextID(), Kind: kind, Body: body, User: me.User,
		AuthRevision: me.Revision}
	b := wire.AppendCommand(make([]byte, 0, wire.CommandSize(&c)), &c)
	r.queued = true
	err := r.view.CheckLevel(kind, body)
	if err == nil {
		err = r.shared.Submit(t, c.ID, b, term)
	}
	if err != nil && t != nil {
		// A full queue drops a command that the replica does not wait for: the next scan makes it
		// again.
		r.deliver([]Answer{{Ticket: t, Err: err}})
	}
	return err == nil
}

// deliver hands out answers. Those to the replica's own tickets it takes itself.
func (r *Replica) deliver(all []Answer) {
	for _, a := range all {
		if a.Ticket.own != nil {
			a.Ticket.own(a)
		} else {
			r.pending.Answers = append(r.pending.Answers, a)
		}
	}
}

// Failed tells that this member cannot write any more, for good: nobody knows what is on the disk.
// Another member has to lead. If log is false, the database has failed, and the log goes on.
func (r *Replica) Failed(log bool, err error) {
	r.logFailed = r.logFailed || log
	if r.failed == nil {
		r.failed = &Failure{err}
		r.event(&WritingEnded{Err: err})
	}
	r.releaseAfterFailure()
	r.deliver(r.shared.Close(err, nil))
	r.standAside()
}

// Close answers every ticket with err, and those that come later. Other inputs still work.
func (r *Replica) Close(err error) {
	r.closed = err
	if sabotage.On(r.cfg.Sabotage.SilentStop) {
		return
	}
	r.deliver(r.shared.Close(err, nil))
	r.failReads(err, allTickets)
	r.endLeaseRequests(math.MaxInt64, err)
	r.endTransfers(err, func(transfer) bool { return true })
	r.polls.Close(r.lastScan, err)
}

// check keeps the first error of raft for Work.
func (r *Replica) check(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *Replica) event(e Event) { r.pending.Events = append(r.pending.Events, e) }
