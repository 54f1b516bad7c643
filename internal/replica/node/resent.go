package node

import "go.etcd.io/raft/v3/raftpb"

// unanswered is a write of entries whose end the leader waits for.
//
// A leader that does not know how far a member is sends all new entries again after each heartbeat,
// until the member answers. A member whose disk hangs answers heartbeats, but no entries. It would
// take the last few entries of each such message, and they would keep the whole message in memory.
// So it ignores these messages. The answer to the first one leaves when the write ends.
type unanswered struct {
	job  *AppendJob // nil if there is none
	term uint64     // in which the entries came
}

func (u *unanswered) began(job *AppendJob, term uint64) {
	if len(job.Entries) > 0 && (u.job == nil || u.term != term) {
		u.job, u.term = job, term
	}
}

func (u *unanswered) ended(job *AppendJob) {
	if u.job == job {
		u.job = nil
	}
}

// resent reports whether a message brings the first entry of the write again.
func (u *unanswered) resent(m *raftpb.Message) bool {
	if u.job == nil || m.GetTerm() != u.term {
		return false
	}
	first := u.job.Entries[0].GetIndex()
	return m.GetIndex() < first && first <= m.GetIndex()+uint64(len(m.GetEntries()))
}
