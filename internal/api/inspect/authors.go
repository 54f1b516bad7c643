package inspect

import (
	"context"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// authorsQuestion asks a member who has made changes of a key through it, and how the key has
// ended. Each member may know that: this one may have restarted, or joined later.
var authorsQuestion = question[authorsOf, []audit.Author]{
	name: "authors",
	answer: func(s *Server, _ context.Context, q *authorsOf) (*[]audit.Author, error) {
		return new(s.authors(q)), nil
	},
}

// authorsOf names the versions of a key.
type authorsOf struct {
	Key     []byte         `json:"key"`
	Deleted map[int64]bool `json:"deleted"` // by revision: whether the version is a deletion
	// Endings also asks for those that the entries of the log tell. They come without a time.
	Endings bool `json:"endings,omitempty"`
	// Trusted is false if the caller has named the revisions, and may not read all keys.
	Trusted bool `json:"trusted,omitempty"`
}

func (s *Server) authors(q *authorsOf) (all []audit.Author) {
	key, v := string(q.Key), s.member.View()
	if s.cfg.Audit != nil {
		all = s.cfg.Audit.Authors(key, q.Deleted)
	}
	for revision, deleted := range q.Deleted {
		if !deleted || !q.Endings {
			continue
		}
		e := v.Endings.At(revision)
		if e.Cause == endings.Unknown && s.cfg.Past != nil {
			e = s.cfg.Past.EndingAt(revision)
		}
		if e.Cause != endings.Unknown {
			all = append(all, audit.Author{Revision: revision, User: e.User, Cause: e.Cause})
		}
	}
	// An ending belongs to a revision, whose deleted keys may all be hidden from the caller.
	return slices.DeleteFunc(all, func(a audit.Author) bool {
		namesKey := !a.Time.IsZero() && a.Cause != endings.Revoked
		return !namesKey && !q.Trusted && !s.hasDeletion(v, key, a.Revision)
	})
}

func (s *Server) hasDeletion(v *machine.View, key string, revision int64) bool {
	// After an error, the ending is not known.
	found, _, _ := v.KV.WithUnremoved().Versions(key, revision+1, 1)
	if len(found) > 0 && found[0].Rev.Main == revision {
		return found[0].KV.IsTombstone()
	}
	return revision <= v.KV.CompactRev() && s.cfg.Past != nil &&
		s.cfg.Past.HasDeletion(v, key, revision)
}

// authorOf chooses among all that members have told of one version. mayHaveExpired is true for the
// deletion of a key, unless it is known that it had no lease.
func authorOf(told []audit.Author, mayHaveExpired bool) (best audit.Author) {
	rank := func(a audit.Author) int {
		switch {
		case a.Cause != endings.Unknown && !a.Time.IsZero(): // the call itself, with its address
			return 4
		case a.Cause == endings.LeaseEnded:
			return 2
		case a.Cause != endings.Unknown:
			return 3
		case !a.Time.IsZero() && !mayHaveExpired: // a put, or a call that may have found no key
			return 1
		}
		return 0
	}
	for _, a := range told {
		// A deletion of a key that is already deleted has the same revision, but comes later.
		if rank(a) > rank(best) || (rank(a) == rank(best) && a.Time.Before(best.Time)) {
			best = a
		}
	}
	return best
}

var endingOfCause = map[endings.Cause]inspectpb.Version_Ending{
	endings.Deleted:    inspectpb.Version_DELETED,
	endings.Revoked:    inspectpb.Version_REVOKED,
	endings.Expired:    inspectpb.Version_EXPIRED,
	endings.LeaseEnded: inspectpb.Version_LEASE_ENDED,
}

// addAuthors completes the versions of a key. Only root learns the names of other users.
func (s *Server) addAuthors(
	ctx context.Context, versions []*inspectpb.Version, ask *authorsOf,
) error {
	who, root, err := s.caller(ctx)
	if err != nil || len(versions) == 0 || !root && who.User == "" {
		return err
	}
	ask.Endings, ask.Trusted = true, ask.Trusted || root
	told := map[int64][]audit.Author{}
	for _, r := range authorsQuestion.askAll(ctx, s, ask) {
		if r.answer == nil {
			continue
		}
		for _, a := range *r.answer {
			told[a.Revision] = append(told[a.Revision], a)
		}
	}
	for _, v := range versions {
		a := authorOf(told[v.Revision], v.Deleted && !s.hadNoLease(string(ask.Key), v.Revision-1))
		if !a.Time.IsZero() {
			v.Time = a.Time.UnixMilli()
		}
		if v.Deleted { // a txn may put this key, and delete others
			v.Ending = endingOfCause[a.Cause]
		}
		if mark, found := s.member.View().Marks.At(v.Revision); found && ask.Trusted {
			a.User = mark.User
		}
		if root || a.User == who.User {
			v.User, v.Address, v.Reason = a.User, a.From, a.Reason
		} else {
			v.OtherUser = a.User != ""
		}
	}
	return nil
}

func (s *Server) hadNoLease(key string, revision int64) bool {
	kv, err := s.member.View().KV.GetAt(key, revision)
	return err == nil && kv != "" && kv.LeaseID() == 0
}
