package sim

import (
	"errors"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// applying is the state of a member's apply queue and of what was applied.
type applying struct {
	applyAt  time.Duration           // when the last queued job of the machine runs
	notified uint64                  // the last applied index that was reported to the replica
	sum      effectHashes            // hashes of all effects since the first entry
	ends     map[int64]time.Duration // when each lease expires if no client renews it
	open     map[int64]bool          // leases that the next election may prolong
	asked    map[int64]bool          // leases that this leader has asked to revoke
	renewing map[int64]int           // number of unanswered renewals of a lease on this member
}

// hashEvery is the distance between the indexes at which the checks compare the members' whole
// state.
const hashEvery = 32

// onMachine runs f in the member's apply queue, after d and after all earlier jobs.
func (m *member) onMachine(d time.Duration, f func() error) {
	m.applyAt = max(m.applyAt, m.w.now+d)
	m.later(m.applyAt-m.w.now, f)
}

// applyLater queues an apply job.
func (m *member) applyLater(j *replica.ApplyJob) {
	m.onMachine(m.applyTime(), func() error { return m.applyJob(j) })
}

// applyTime draws how long an apply job takes. Some jobs take long, until all faults end.
func (m *member) applyTime() time.Duration {
	d := m.w.span(2 * time.Millisecond)
	if m.w.chance(m.s.plan.slowApply) && !m.s.settling {
		d = m.w.span(m.w.span(2 * time.Second))
	}
	return d
}

// applyJob applies committed entries to the machine and reports the effects to the replica, the
// watchers and the clients. It stops at each index at which the members' states are compared. If
// the database cannot be read, the job fails as a whole, as on a host.
func (m *member) applyJob(j *replica.ApplyJob) error {
	if m.databaseFailed {
		m.fail(false, errDatabase)
		return nil
	}
	var e replica.Report
	var answers []replica.Answer
	for left := j.Entries; len(left) > 0; {
		n := 1
		for n < len(left) && (left[n-1].GetIndex()%hashEvery != 0 || m.unreadable) {
			n++
		}
		eff, err := m.apply(left[:n])
		if eff == nil {
			return err
		}
		m.publish(eff)
		answers = m.shared.Claim(eff.Results, m.machine.View().Applied, answers)
		e.Conf = append(e.Conf, eff.Conf...)
		e.Leases = append(e.Leases, eff.Leases...)
		e.NewTerm = max(e.NewTerm, eff.NewTerm)
		left = left[n:]
	}
	e.View = m.machine.View()
	m.onLoop(func() {
		m.notify(e.View, len(e.Conf) > 0)
		m.replica.Applied(m.local(), j, e)
	})
	answer(answers)
	return nil
}

// notify notes that the replica learns of a state, and perhaps of other members.
func (m *member) notify(v *machine.View, membersChanged bool) {
	if membersChanged {
		m.conf, m.confSince = v.Cluster.ConfState(), m.w.now
	}
	m.notified = max(m.notified, v.Applied)
}

// failReads makes reads of the databases fail with err, or work again.
func (m *member) failReads(err error) {
	for _, e := range m.engines {
		e.FailReads(err)
	}
}

// apply applies entries to the machine and checks that the effects are the same as on other
// members. If the database cannot be read, the member fails and there are no effects.
func (m *member) apply(entries []*raftpb.Entry) (*machine.Effects, error) {
	before := m.machine.View()
	eff := machine.Effects{Postpone: (m.n+int(m.life))%2 == 0}
	if m.unreadable {
		m.failReads(errUnreadable)
	}
	err := m.machine.Apply(entries, &eff)
	m.failReads(nil)
	if errors.Is(err, errUnreadable) {
		m.tried = entries
		m.databaseFailed = true
		m.fail(false, err)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if m.machine.Applied() < before.Applied {
		fail("applied index", "%v: the applied index went back from %d to %d", m,
			before.Applied, m.machine.Applied())
	}
	m.checkEffects(entries, &eff)
	return &eff, nil
}

// checkEffects completes the long answers of applied entries. Then it checks that the effects are
// the same as on the other members, and on the machine of the truth, which postpones nothing.
func (m *member) checkEffects(entries []*raftpb.Entry, eff *machine.Effects) {
	for i := range eff.Results {
		for r := &eff.Results[i]; r.Postponed != nil; {
			records := m.machine.Engine().View()
			must(r.ReadNext(records))
			records.Release()
		}
	}
	m.sum.add(eff)
	m.truth().applied(m, entries)
}

// publish sends the changes of applied entries to the watchers.
func (m *member) publish(eff *machine.Effects) {
	if m == m.s.misreader {
		return
	}
	m.leaseEffects(eff.Leases)
	m.hub.Publish(m.machine.View().KV.Rev(), eff.Changes)
	m.paths.Publish(eff.Events)
}

// compact runs one step of a compaction, if one is due, and schedules the next call.
func (m *member) compact() error {
	if m.databaseFailed {
		return nil
	}
	m.later(m.w.between(5*time.Millisecond, 100*time.Millisecond), m.compact)
	if err := m.keepIndex(); err != nil {
		return err
	}
	if _, _, due := m.machine.Compaction(); !due {
		return nil
	}
	read := m.machine.PrepareCompaction(func(v engine.View) engine.View { return v })
	if read != nil {
		return read()
	}
	_, _, err := m.machine.CompactStep(1 + m.w.rng.IntN(20))
	return err
}

// keepIndex runs one step of the work on the index, if one is due.
func (m *member) keepIndex() error {
	m.machine.Tick() // so a key stops being hot within a run
	if scan := m.machine.TakeWarming(); scan != nil {
		m.warm(m.machine, scan)
	}
	if !m.machine.IndexDue(true) {
		return nil
	}
	saved, err := m.machine.IndexStep(1, true)
	if saved {
		m.onLoop(m.replica.IndexSaved)
	}
	return err
}

// warm takes the steps of a scan for values. Entries are applied between a read and its use.
func (m *member) warm(of *machine.Machine, scan *mvcc.Warming) {
	if scan.Done() {
		return
	}
	values, _ := scan.Read(of.View().KV, 5) // as on a host, the read of a client reports damage
	m.later(20*time.Millisecond, func() error {
		if of == m.machine && !m.databaseFailed && of.Warm(values) {
			m.warm(of, scan)
		}
		return nil
	})
}

// replace puts another database into use. The old one stays open for a while, for its readers.
func (m *member) replace(mc *machine.Machine) error {
	old := m.machine
	m.later(m.w.span(2*time.Second), func() error { m.remove(old); return nil })
	m.replaced(mc)
	m.onLoop(func() { m.replica.Replaced(m.local(), mc.View()) })
	m.hub.Jump(mc.View().KV.Rev())
	m.paths.Reset(mc.View().Tree.Index)
	return nil
}

// replaced checks a database that takes the place of the present one.
func (m *member) replaced(mc *machine.Machine) {
	before := m.machine.Applied()
	m.machine = mc
	m.flushed = max(m.flushed, mc.Applied())
	m.w.note("%v replaces its state at index %d by a snapshot at index %d", m, before, mc.Applied())
	m.truth().restored(m)
	if mc.Applied() < before {
		fail("applied index", "%v: a snapshot moved the state back from index %d to %d", m, before,
			mc.Applied())
	}
	m.resetLeases()
}

var (
	errDatabase   = errors.New("the database refuses all batches")
	errUnreadable = errors.New("the database cannot be read")
)
