package integrity

import "github.com/cairn-kv/cairn/internal/replica/poll"

// revisionFacts say what it means if another member is not at the revision of a question.
type revisionFacts struct {
	// stayed is set if this member is still at that revision.
	stayed bool
	// seenBefore is set if the try before has found the same. Otherwise this member may have
	// skipped a write between two replies, and would side with the first against a sound member.
	seenBefore bool
	// written is set if this member has written since its database came into use. If that database
	// lacked writes, the later ones have other revisions, and the hash shows it.
	written bool
}

// weigh leaves poll.Reply.Newest only where it proves a difference. It takes out the replies that
// prove nothing, and reports whether there were any.
func (f revisionFacts) weigh(all []poll.Reply) (open bool) {
	for i, a := range all {
		switch {
		case a.Newest == poll.Same, f.stayed && f.seenBefore:
		case !f.stayed && f.written && a.Err == nil: // clients write, and the hash decides
			all[i].Newest = poll.Same
		default:
			all[i], open = poll.Reply{Question: a.Question, Err: ErrNotCompared}, true
		}
	}
	return open
}
