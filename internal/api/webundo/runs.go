package webundo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/intent"
)

const (
	firstSearch = 50_000 // revisions; each further depth reads four times as many
	firstRuns   = 10     // of each kind; each further depth doubles them
	maxRuns     = 320
	maxSubjects = 3   // that a row names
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
	// Prefix is set if the text of the request was a name. A preview of the runs needs this one.
	Prefix string `json:"prefix,omitempty"`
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

	Subjects []subject `json:"subjects"`          // the first ones of undo.Run.Subjects
	Folder   []byte    `json:"folder,omitempty"`  // that has all keys
	Release  string    `json:"release,omitempty"` // NAMESPACE/NAME, for a helm uninstall
}

type subject struct {
	Key    []byte      `json:"key"`
	Object *objectName `json:"object,omitempty"`
}

func sampleOf(key string) []byte { return []byte(key[:min(len(key), maxSample)]) }

func subjectsOf(r undo.Run) []subject {
	all := []subject{}
	for _, s := range r.Subjects[:min(len(r.Subjects), maxSubjects)] {
		one := subject{Key: sampleOf(s.Key)}
		if r.Root.Parse(s.Key).Folder != "" {
			one.Object = nameOf(r.Root, s.Key, s.Kind)
		}
		all = append(all, one)
	}
	return all
}

// findRuns takes the text as a prefix, or else as a name that the rows show for Kubernetes.
func findRuns(ctx context.Context, s *session, q *request) (any, error) {
	byPrefix, err := searchRuns(ctx, s, q, nil)
	text := string(q.Prefix)
	if err != nil || len(byPrefix.Runs) > 0 || text == "" || text[0] == '/' {
		return byPrefix, err
	}

	byName, err := searchRuns(ctx, s, &request{Prefix: []byte("/"), Depth: q.Depth},
		func(key string, v intent.Verdict) bool { return hasName(key, v, text) })
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return byPrefix, nil
	case err != nil || len(byName.Runs) == 0:
		return byPrefix, err
	}
	byName.Prefix = "/"
	return byName, nil
}

func searchRuns(
	ctx context.Context, s *session, q *request, wants func(string, intent.Verdict) bool,
) (*timeline, error) {
	out := &timeline{Runs: []run{}, After: max(1, s.revision-firstSearch<<(2*q.Depth))}
	finder := &undo.RunFinder{SeesPuts: true, SplitOverwrites: true, Wants: wants}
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
				Keys: r.Keys, Key: sampleOf(r.Key), Subjects: subjectsOf(r),
				Folder:  sampleOf(r.Prefix[:strings.LastIndexByte(r.Prefix, '/')+1]),
				Release: path.Join(r.Release.Namespace, r.Release.Name),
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
