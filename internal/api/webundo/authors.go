package webundo

import (
	"context"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/undo"
)

// Each question about a request goes to all members, and waits for those that are down.
const (
	maxQuestions = 1500
	askWithin    = 5 * time.Second
)

// editsWithUsers names no user if it cannot ask for all. A missing answer would cut an edit in two.
func editsWithUsers(
	ctx context.Context, s *session, finder *undo.RunFinder, n int,
) (_ []undo.Edit, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	answers := map[int64]*inspectpb.Version{}
	complete = true
	ask := func(revision int64, key string, deleted bool) *inspectpb.Version {
		if answer, known := answers[revision]; known || !complete {
			return answer
		}
		page, err := inspectpb.NewInspectClient(s.conn).History(ctx, &inspectpb.HistoryRequest{
			Key: []byte(key), Of: []*inspectpb.Version{{Revision: revision, Deleted: deleted}}})
		complete = err == nil && len(answers) < maxQuestions
		for _, version := range page.GetVersions() {
			answers[revision] = version
		}
		return answers[revision]
	}
	finder.WasDeleted = func(revision int64, key string) bool {
		return ask(revision, key, true).GetEnding() == inspectpb.Version_DELETED
	}
	finder.Author = func(revision int64, key string, deleted bool) string {
		answer := ask(revision, key, deleted)
		if answer.GetOtherUser() {
			return undo.AnotherUser
		}
		return answer.GetUser()
	}
	if edits := finder.Edits(n); complete {
		return edits, true
	}
	finder.Author = nil
	return finder.Edits(n), false
}
