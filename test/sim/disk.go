package sim

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// writing is the state of a member's log writer.
type writing struct {
	jobs       []*replica.AppendJob
	entries    uint64 // the last entry that the log got
	current    replica.Write
	inProgress []*replica.AppendJob // the jobs that the log is writing now; nil if it is idle
	// aheadSince is the time since which the cluster has committed these jobs without this member.
	aheadSince time.Duration
	stallUntil time.Duration // the disk does not answer before this time
	// uncommitted has the times at which jobs with entries were queued, until a quorum has them.
	uncommitted map[*replica.AppendJob]time.Duration
	quorumTook  time.Duration // the longest of these waits
}

// measureQuorum notes how long a quorum has needed for the entries that this member writes.
func (m *member) measureQuorum() {
	for j, queued := range m.uncommitted { // in any order
		m.quorumTook = max(m.quorumTook, m.local()-queued)
		if m.inProgress == nil || j.Entries[len(j.Entries)-1].GetIndex() <= m.shared.Committed() {
			delete(m.uncommitted, j)
		}
	}
}

// write queues a job for the log.
func (m *member) write(j *replica.AppendJob) error {
	if len(j.Entries) > 0 {
		m.uncommitted[j] = m.local()
	}
	m.jobs = append(m.jobs, j)
	return m.work()
}

// work starts to write the queued jobs, if the log is idle.
func (m *member) work() error {
	if m.inProgress != nil || len(m.jobs) == 0 {
		return nil
	}
	m.jobs = m.current.Next(m.jobs)
	m.inProgress, m.aheadSince = m.current.Jobs, 0
	if s := m.inProgress[0].Snapshot; s != nil {
		m.beginInstall(s.GetMetadata().GetIndex())
	}
	return m.steps(m.current.Steps)
}

// steps carries out the steps of the present write, one after the other. An error ends the member's
// writing.
func (m *member) steps(left []replica.Step) error {
	if len(left) == 0 {
		m.report(m.inProgress)
		m.inProgress = nil
		return m.work()
	}
	s, next := left[0], func() error { return m.steps(left[1:]) }
	sync := false
	if s.Kind == replica.StepAppend {
		// The bytes are written now and synced later. The member may lose power in between.
		sync, s.Sync = s.Sync, false
		if err := m.step(s); err != nil {
			m.fail(true, err)
			return nil
		}
	}
	if (sync || s.Kind == replica.StepMark) && m.s.plan.syncTime > 0 {
		m.stallUntil = m.w.now + m.s.plan.syncTime
	}
	m.afterDisk(func() error {
		var err error
		switch {
		case s.Kind == replica.StepInstall:
			m.onMachine(0, func() error { return m.installed(next) })
			return nil
		case sync:
			err = m.log.Sync()
		case s.Kind != replica.StepAppend:
			err = m.step(s)
		}
		if err != nil {
			m.fail(true, err)
			return nil
		}
		return next()
	})
	return nil
}

// step carries out one step of a write.
func (m *member) step(s replica.Step) error {
	switch s.Kind {
	case replica.StepAppend:
		return m.append(s.HardState, s.Entries, s.Sync)
	case replica.StepMark:
		return m.log.Mark(wal.Mark(s.Mark))
	case replica.StepInstall:
		return errStopping // the next start completes the installation
	default:
		return m.log.Release(s.Mark.Index)
	}
}

// append writes to the log.
func (m *member) append(hs *raftpb.HardState, entries []*raftpb.Entry, sync bool) error {
	if len(entries) > 0 && entries[0].GetIndex() <= m.entries {
		m.s.rep.Conflicts++
	}
	if n := len(entries); n > 0 {
		m.entries = entries[n-1].GetIndex()
	}
	return m.log.Append(hs, entries, sync)
}

// afterDisk runs f when a disk operation has ended. The operation takes a random time.
func (m *member) afterDisk(f func() error) {
	d := m.w.between(50*time.Microsecond, 2*time.Millisecond)
	if m.w.chance(1) {
		d = m.w.between(10*time.Millisecond, 200*time.Millisecond)
	}
	if slow := m.s.plan.slowDisk; slow > 0 {
		d += m.w.span(slow)
	}
	var done func() error
	done = func() error {
		if wait := m.stallUntil - m.w.now; wait > 0 {
			m.later(min(wait, tick), done)
			return nil
		}
		return f()
	}
	m.later(d, done)
}

// readLog reads entries for a member that catches up.
func (m *member) readLog(q *replica.LogRead) {
	m.afterDisk(func() error {
		if q.Do(m.log) == nil {
			m.s.rep.LogReads++
		}
		m.onLoop(func() { m.replica.LogWasRead(q) })
		return nil
	})
}

// report tells the replica that append jobs are durable.
func (m *member) report(jobs []*replica.AppendJob) {
	m.onLoop(func() {
		for _, j := range jobs {
			m.replica.Appended(m.local(), j)
		}
	})
}

// flush makes the database durable and reports that to the replica.
func (m *member) flush() error {
	if wait := m.stallUntil - m.w.now; wait > 0 {
		m.later(wait, m.flush)
		return nil
	}
	v := m.machine.View()
	if err := m.machine.Engine().Flush(); err != nil {
		m.w.note("%v cannot flush its database: %v", m, err)
		v = nil
	} else {
		m.flushed = v.Applied
	}
	m.onLoop(func() { m.replica.Flushed(m.local(), v) })
	return nil
}
