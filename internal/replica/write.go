package replica

import (
	"cmp"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
)

// Write is one write of the log, with the changes of the disk that belong to it. Next fills it.
type Write struct {
	// Jobs are what the write makes durable. Call Appended for each when all steps are done.
	Jobs []*AppendJob
	// Steps must be carried out in order: a crash may come between any two of them. An error ends
	// the member's writing.
	Steps []Step

	entries  []*raftpb.Entry // of all jobs
	sabotage WriteSabotage
	first    *raftpb.HardState // of TermNotSaved
	last     uint64            // the last index, of KeepConflicts
}

// WriteSabotage breaks rules of writes on purpose, for tests.
type WriteSabotage struct {
	// NoMark installs a snapshot without a mark in the log.
	NoMark bool
	// NoSync leaves it to the operating system when the log becomes durable.
	NoSync bool
	// VoteNotSaved writes no votes.
	VoteNotSaved bool
	// TermNotSaved writes only the first term of a life.
	TermNotSaved bool
	// KeepConflicts does not write entries that replace earlier ones.
	KeepConflicts bool
}

// NewWrite returns a Write with defects.
func NewWrite(s WriteSabotage) Write { return Write{sabotage: s} }

// damage leaves out of a step what the sabotage does not write.
func (w *Write) damage(add *Step) {
	if hs := add.HardState; hs != nil && sabotage.On(w.sabotage.VoteNotSaved) {
		add.HardState = &raftpb.HardState{Term: hs.Term, Vote: new(uint64(0)), Commit: hs.Commit}
	}
	if hs := add.HardState; hs != nil && sabotage.On(w.sabotage.TermNotSaved) {
		w.first = cmp.Or(w.first, hs)
		add.HardState = &raftpb.HardState{Term: w.first.Term, Vote: w.first.Vote, Commit: hs.Commit}
	}
	if sabotage.On(w.sabotage.KeepConflicts) {
		for _, e := range add.Entries {
			if e.GetIndex() <= w.last {
				add.Entries = add.Entries[1:]
			}
			w.last = max(w.last, e.GetIndex())
		}
	}
}

// Step is one change of the disk.
type Step struct {
	Kind      StepKind
	HardState *raftpb.HardState // of StepAppend; nil if it has not changed
	Entries   []*raftpb.Entry   // of StepAppend; valid until the next Next
	Sync      bool              // of StepAppend: everything must be durable when it has ended
	Mark      Mark              // of the other kinds
}

// StepKind says what a Step does.
type StepKind int

const (
	StepAppend  StepKind = iota // appends to the log
	StepMark                    // writes the mark to the log
	StepInstall                 // puts the database into use that was received for the mark's index
	StepRelease                 // releases the entries before the mark's index
)

// Next fills w with the write that the first of the jobs need, and returns the other jobs.
func (w *Write) Next(jobs []*AppendJob) (left []*AppendJob) {
	n := together(jobs)
	w.Jobs, left = jobs[:n], jobs[n:]
	clear(w.entries)
	w.entries = w.entries[:0]
	add := Step{Kind: StepAppend}
	var marking *AppendJob
	for _, j := range w.Jobs {
		w.entries = append(w.entries, j.Entries...)
		if j.HardState != nil {
			add.HardState = j.HardState
		}
		if j.Mark != nil {
			marking = j
		}
		add.Sync = add.Sync || j.MustSync
	}
	add.Entries = w.entries
	w.damage(&add)
	w.Steps = w.Steps[:0]
	if w.Jobs[0].Snapshot != nil {
		w.install(add)
		return left
	}
	add.Sync = add.Sync && !sabotage.On(w.sabotage.NoSync)
	w.Steps = append(w.Steps, add)
	if marking != nil {
		release := Step{Kind: StepRelease, Mark: *marking.Mark}
		release.Mark.Index -= marking.Keep
		w.Steps = append(w.Steps, Step{Kind: StepMark, Mark: *marking.Mark}, release)
	}
	return left
}

// install plans the installation of a snapshot, whose database is durable already. Once the mark
// and a commit index that reaches it are in the log, a start uses that database. So the member may
// do that, too.
func (w *Write) install(add Step) {
	m := w.Jobs[0].Snapshot.GetMetadata()
	mark := Mark{Index: m.GetIndex(), Term: m.GetTerm(), ConfState: m.GetConfState()}
	if !sabotage.On(w.sabotage.NoMark) {
		w.Steps = append(w.Steps, Step{Kind: StepMark, Mark: mark})
	}
	add.Sync = true
	w.Steps = append(w.Steps, add,
		Step{Kind: StepInstall, Mark: mark}, Step{Kind: StepRelease, Mark: mark})
}

// together returns how many of the jobs one write can hold. Entries that replace earlier entries
// need a new write, and so does a snapshot.
func together(jobs []*AppendJob) int {
	var last uint64
	for i, j := range jobs {
		if j.Snapshot != nil {
			return max(i, 1)
		}
		if n := len(j.Entries); n > 0 {
			if last != 0 && j.Entries[0].GetIndex() != last+1 {
				return i
			}
			last = j.Entries[n-1].GetIndex()
		}
	}
	return len(jobs)
}
