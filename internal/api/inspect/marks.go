package inspect

import (
	"context"
	"maps"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/marks"
)

// addMarks names the marked changes of which a page has a part. The caller may read that part, and
// learns only the revisions of the rest. Only root learns the names of other users.
func (s *Server) addMarks(
	ctx context.Context, known marks.List, page *inspectpb.ChangesPage,
) error {
	senders := map[int64]marks.Sender{} // by the first revision
	for _, c := range page.Changes {
		if r, found := known.At(c.Revision); found {
			senders[r.First] = r.Sender
		}
	}
	if len(senders) == 0 {
		return nil
	}
	who, root, err := s.caller(ctx)
	if err != nil {
		return err
	}
	firsts := slices.Sorted(maps.Keys(senders))
	revisions := known.Revisions(firsts)
	for _, first := range firsts {
		from := senders[first]
		mark := &inspectpb.ChangeMark{First: first, Revisions: revisions[first],
			Command: from.Command}
		if root || from.User == who.User {
			mark.User = from.User
		} else {
			mark.OtherUser = from.User != ""
		}
		page.Marks = append(page.Marks, mark)
	}
	return nil
}
