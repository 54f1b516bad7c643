package host

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/crash"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Inputs of the replica, from other goroutines to the loop.
type (
	appended struct{ job *replica.AppendJob }
	applied  struct {
		job    *replica.ApplyJob
		report replica.Report
	}
	flushed  struct{ view *machine.View } // nil if the flush has failed
	replaced struct{ view *machine.View }
	failed   struct {
		log bool
		err error
	}
	readRequest struct{ t *ticket }
	onLoop      struct{ f func(*replica.Replica) }
)

// loopInputs is what waits for the loop. The mailbox holds the inputs above.
type loopInputs struct {
	*mailbox[any]
	messages chan *raftpb.Message // from peers; only a round takes them
}

func newLoopInputs() loopInputs {
	return loopInputs{newMailbox[any](), make(chan *raftpb.Message, inboxSize)}
}

// looper runs the rounds of the replica. A round tells the replica what has happened, and carries
// out its decisions. It waits for no disk and no socket.
//
// To wake a goroutine costs more than a round. So the goroutine that has an input runs the round:
// the reader of a stream, the WAL writer, the applier, or a caller. The loop runs the other rounds.
type looper struct {
	*Host
	// turn holds a token during a round, and after the stop. It guards the fields below.
	turn       chan struct{}
	r          *replica.Replica
	out        replica.Output
	box        []any
	peers      []replica.PeerState
	heartbeats heartbeatTimes
	lastWall   time.Time     // of the last look at the wall clock
	timer      *time.Timer   // wakes the loop
	timerAt    time.Duration // when timer fires; 0 after it has fired
}

func newLooper(h *Host, r *replica.Replica) *looper {
	l := &looper{Host: h, r: r, turn: make(chan struct{}, 1), timer: time.NewTimer(0)}
	l.turn <- struct{}{} // peers may connect while the host still starts
	return l
}

// loop runs a round for each tick, and when it is woken. The first round elects an only voter.
func (l *looper) loop() {
	defer l.timer.Stop()
	<-l.turn
	for {
		select {
		case <-l.life.stop:
			l.turn <- struct{}{}
			l.close()
			return
		case <-l.loopBox.wake:
			l.turn <- struct{}{}
		case <-l.timer.C:
			l.turn <- struct{}{}
			l.timerAt = 0
		}
		l.handOver(l.roundInTurn())
	}
}

// roundSoon runs a round on the calling goroutine, which neither writes nor applies. If a round is
// under way, it leaves the next one to the loop.
func (l *looper) roundSoon() {
	select {
	case l.turn <- struct{}{}:
		l.handOver(l.roundInTurn())
	default:
		l.loopBox.wake.raise()
	}
}

// finish runs a round on the calling goroutine, and those of its chores that the caller may do.
// If one of them takes long, a later round calls relieve, and finish returns true in the end.
func (l *looper) finish(by runner, relieve func()) (relieved bool) {
	select {
	case l.turn <- struct{}{}:
	case <-l.life.stop:
		return false
	}
	all := l.roundInTurn()
	own := shareOf(all, circumstances{by: by, leads: l.IsLeader(),
		quickLog: l.log.duty.isQuick(), quickMachine: l.applier.duty.isQuick()})
	l.handOver(chores{write: all.write && !own.write, apply: all.apply && !own.apply})

	// The apply comes first: it is the shorter one, and callers wait for it.
	if own.apply && l.applier.lend(relieve) {
		return true // relieveBorrowers has passed the write on
	}
	if !own.write {
		return false
	}
	wrote, relieved := l.log.lend(relieve)
	if relieved {
		l.roundSoon()
		return true
	}
	return wrote && l.finish(afterWrite, relieve)
}

// roundInTurn runs a round, and ends the turn that the caller has taken.
func (l *looper) roundInTurn() chores {
	defer crash.OnPanic() // the turn would never end, and the member would only seem to live
	todo := l.round()
	<-l.turn
	return todo
}

// handOver wakes the goroutines whose chores these are.
func (l *looper) handOver(todo chores) {
	if todo.write {
		l.log.jobs.wake.raise()
	}
	if todo.apply {
		l.applies.wake.raise()
	}
}

// relieveBorrowers replaces the goroutines that hang in a write or an apply of another one.
func (l *looper) relieveBorrowers(now time.Duration) {
	l.log.duty.relieveIfLate(now)
	if l.applier.duty.relieveIfLate(now) {
		l.handOver(chores{write: true}) // the borrower may have meant to write next
	}
}

// close answers everybody who waits for the replica.
func (l *looper) close() {
	l.r.Close(wire.ErrStopped)
	l.loopBox.close()
	l.box, _ = l.loopBox.take(l.box)
	for _, m := range l.box {
		switch m := m.(type) {
		case readRequest:
			m.t.end(wire.ErrStopped)
		case onLoop:
			m.f(l.r) // a request: the closed replica answers it
		}
	}
	_ = l.r.Work(l.now(), &l.out)
	answer(l.out.Answers)
}

// round returns the chores that it has queued. It wakes nobody for them.
func (l *looper) round() chores {
	for range len(l.loopBox.messages) {
		l.r.Receive(<-l.loopBox.messages)
	}
	now := l.now()
	l.relieveBorrowers(now)
	l.observePeers(now)
	l.box, _ = l.loopBox.take(l.box)
	for i, m := range l.box {
		l.box[i] = nil
		switch m := m.(type) {
		case appended:
			l.r.Appended(now, m.job)
		case applied:
			l.r.Applied(now, m.job, m.report)
		case flushed:
			l.r.Flushed(now, m.view)
		case replaced:
			l.r.Replaced(now, m.view)
		case failed:
			l.r.Failed(m.log, m.err)
		case readRequest:
			l.r.Read(&m.t.Ticket)
		case onLoop:
			m.f(l.r)
		}
	}
	if now >= l.r.NextTick() {
		l.r.RefreshView(l.View())
		l.r.Tick(now, l.wall())
	}
	if err := l.r.Work(now, &l.out); err != nil {
		h := l.Host
		h.fail(true, fmt.Errorf("cairn: raft refused its own work: %w", err))
	}
	l.carryOut(&l.out)
	if at := l.r.NextWork(); at != l.timerAt || at <= now {
		l.timerAt = at
		l.timer.Reset(at - l.now())
	}
	return chores{write: len(l.out.Append) > 0, apply: len(l.out.Apply) > 0}
}

// observePeers tells the replica how this member is connected with the others.
func (l *looper) observePeers(now time.Duration) {
	if now >= l.r.NextTick() || now < l.cfg.Tick { // a leader may be known before the first tick
		l.peers = l.peers[:0]
		for _, m := range l.View().Cluster.Members() {
			if m.ID != l.cfg.MemberID {
				since, active := l.transport.ActiveSince(m.ID)
				l.peers = append(l.peers, replica.PeerState{ID: m.ID, Active: active,
					ActiveSince: since.Sub(l.start)})
			}
		}
	}
	for i := range l.peers {
		p := &l.peers[i]
		is, known := l.transport.IsCairn(p.ID)
		p.Cairn, p.Etcd = is, known && !is
		p.Level = l.transport.Level(p.ID)
	}
	l.r.Peers(l.peers)
}

// clockJump is the change of the wall clock between two looks at it that warns the operator.
const clockJump = 5 * time.Second

// wall is the time of day. It warns when the wall clock has jumped: keys of the v2 API end by the
// leader's wall clock, as in etcd 2. No timeout of raft or of a lease depends on it.
func (l *looper) wall() int64 {
	before, now := l.lastWall, time.Now()
	l.lastWall = now
	jump := now.Round(0).Sub(before.Round(0)) - now.Sub(before) // wall time minus monotonic time
	if !before.IsZero() && jump.Abs() >= clockJump {
		l.cfg.Logger.Warn("the system clock has jumped: keys of the v2 API whose time it passes end at once", "jump", jump.Round(time.Millisecond).String())
	}
	return now.UnixNano()
}

// carryOut does what the replica has decided, in the order of Output.
func (l *looper) carryOut(out *replica.Output) {
	for _, e := range out.Events {
		l.observe(e)
	}
	if out.Members != nil {
		l.hearMembers(out.Members, false)
		l.setPeers(out.Members)
	}
	if len(out.Send) > 0 {
		if late := l.heartbeats.countLate(out.Send, l.now, l.cfg.Tick); late > 0 {
			l.cfg.Metrics.HeartbeatFailures.Add(float64(late))
		}
		l.transport.Send(out.Send)
	}
	for _, m := range out.Snapshots {
		l.sendSnapshot(m)
	}
	for _, q := range out.LogReads {
		l.life.spawn(func() { l.readLog(q) })
	}
	for _, j := range out.Append {
		l.log.jobs.add(j)
	}
	for _, j := range out.Apply {
		l.applies.add(applyWork{job: j})
	}
	answer(out.Answers)
	for _, index := range out.Discard {
		l.discardSnapshot(index)
	}
	for _, q := range out.Ask {
		l.life.spawn(func() { l.ask(q) })
	}
	l.flushes.request(out)
}
