package webundo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/undo"
)

const (
	firstSearch = 50_000 // revisions; each further depth reads four times as many
	firstRuns   = 10     // of each kind; each further depth doubles them
	maxRuns     = 320
	maxSample   = 256 // bytes of the key that stands for a run

	// Each question for a user goes to all members, and waits for those that are down.
	maxQuestions = 500 // for each kind
	askWithin    = 5 * time.Second
)

var kindNames = [...]string{
	undo.Deletion: "deletion", undo.Overwrite: "overwrite", undo.Creation: "creation",
}

type timeline struct {
	Runs  []run `json:"runs"`  // the newest first
	After int64 `json:"after"` // the search has covered the changes after this revision
	More  bool  `json:"more"`  // a greater depth may find more
}

type run struct {
	Kind      string `json:"kind"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
	Revisions string `json:"revisions"`
	Time      int64  `json:"time"` // Unix milliseconds; 0 if they are not known
	User      string `json:"user"`
	Keys      int64  `json:"keys"`
	Key       []byte `json:"key"`
	Partial   bool   `json:"partial,omitempty"` // it may have begun earlier

	Repeats int64       `json:"repeats,omitempty"` // earlier writes that are not listed
	Object  *objectName `json:"object,omitempty"`  // that Key has
}

func findRuns(ctx context.Context, s *session, q *request) (any, error) {
	out := &timeline{Runs: []run{}, After: max(1, s.revision-firstSearch<<(2*q.Depth))}
	finder := &undo.RunFinder{SeesPuts: true}
	err := s.historyAt(out.After).Changes(ctx, q.choice().Range, func(c undo.Change) error {
		finder.Add(c)
		// A user who has typed a whole key wants to see each of its writes.
		finder.Fold = finder.Fold || !bytes.Equal(c.Kv.Key, q.Prefix)
		return nil
	})
	if gone, ok := errors.AsType[*archive.GoneError](err); ok {
		out.After = gone.Oldest
	} else if err != nil {
		return nil, err
	} else {
		out.More = out.After > 1
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	n := min(firstRuns<<q.Depth, maxRuns)
	for kind, name := range kindNames {
		found := runsWithUsers(ctx, s, finder, undo.RunKind(kind), n)
		out.More = out.More || len(found) == n && n < maxRuns
		for _, r := range found {
			out.Runs = append(out.Runs, run{Kind: name, First: r.First, Last: r.Last,
				Revisions: r.Revisions.String(), Time: max(0, r.Began.UnixMilli()), User: r.User,
				Keys: r.Keys, Key: []byte(r.Key[:min(len(r.Key), maxSample)]),
				Repeats: r.Repeats, Object: nameOf(r.Root, r.Key, r.ObjectKind),
				Partial: r.Partial || r.Cut || out.After > 1 && r.First == out.After+1})
		}
	}
	slices.SortFunc(out.Runs, func(a, b run) int { return cmp.Compare(b.First, a.First) })
	return out, nil
}

// runsWithUsers names no user if it cannot ask for all. A missing answer would cut a run in two.
func runsWithUsers(
	ctx context.Context, s *session, finder *undo.RunFinder, kind undo.RunKind, n int,
) []undo.Run {
	users, complete := map[int64]string{}, true
	finder.Author = func(revision int64, key string, deleted bool) string {
		if user, known := users[revision]; known || !complete {
			return user
		}
		page, err := inspectpb.NewInspectClient(s.conn).History(ctx, &inspectpb.HistoryRequest{
			Key: []byte(key), Of: []*inspectpb.Version{{Revision: revision, Deleted: deleted}}})
		complete = err == nil && len(users) < maxQuestions
		for _, version := range page.GetVersions() {
			users[revision] = version.User
		}
		return users[revision]
	}
	if runs := finder.Runs(kind, n); complete {
		return runs
	}
	finder.Author = nil
	return finder.Runs(kind, n)
}
