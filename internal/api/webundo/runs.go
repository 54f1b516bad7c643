package webundo

import (
	"bytes"
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/intent"
)

const (
	firstSearch = 50_000 // revisions; each further depth reads four times as many
	firstRuns   = 20     // of each kind; each further depth doubles them
	maxRuns     = 320
	maxSubjects = 3   // that a row names
	maxSample   = 256 // bytes of the key that stands for a run
)

type timeline struct {
	Runs  []run `json:"runs"`  // the newest first
	After int64 `json:"after"` // the search has covered the changes after this revision
	More  bool  `json:"more"`  // a greater depth may find more
	// Prefix is set if the text of the request was a name. A preview of the runs needs this one.
	Prefix  string `json:"prefix,omitempty"`
	Offered string `json:"offered,omitempty"`  // the revisions of undo.Offered
	NoUsers bool   `json:"no_users,omitempty"` // the members have not told all users in time
}

// counts has numbers of keys.
type counts struct {
	Added   int64 `json:"added"`
	Changed int64 `json:"changed"`
	Deleted int64 `json:"deleted"`
}

func countsOf(c undo.Counts) counts {
	return counts{c[undo.Creation], c[undo.Overwrite], c[undo.Deletion]}
}

// part is one request of a run.
type part struct {
	counts
	Revision int64  `json:"revision"`
	Prefix   []byte `json:"prefix"`
}

// run is a row of the timeline: an undo.Edit.
type run struct {
	counts
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
	Revisions string `json:"revisions"`
	Time      int64  `json:"time"` // Unix milliseconds; 0 if they are not known
	User      string `json:"user"`
	Keys      int64  `json:"keys"`
	Key       []byte `json:"key"`
	Partial   bool   `json:"partial,omitempty"` // it may have begun earlier

	Command   string `json:"command,omitempty"`    // that has marked the change
	OtherUser bool   `json:"other_user,omitempty"` // the caller may not see the name
	Leased    bool   `json:"leased,omitempty"`
	Requests  int64  `json:"requests"`
	Parts     []part `json:"parts,omitempty"` // the newest ones, if there are several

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
	queues := declared.NewJudge(s.client)
	finder := &undo.RunFinder{SeesPuts: true, Wants: wants,
		IsTask: func(kv *client.KeyValue) bool { return queues.IsTask(ctx, kv) }}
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
	n := min(firstRuns<<q.Depth, maxRuns)
	edits, hasUsers := editsWithUsers(ctx, s, finder, n)
	var ofKind undo.Counts
	for _, e := range edits {
		row := runOf(e)
		row.Partial = row.Partial || (out.After > 1 && e.First == out.After+1 && e.Command == "")
		out.Runs = append(out.Runs, row)
		ofKind[e.MainKind()]++
	}
	offered, _ := undo.Offered(edits)
	out.Offered, out.NoUsers = offered.Revisions.String(), !hasUsers
	out.More = out.More || (slices.Max(ofKind[:]) >= int64(n) && n < maxRuns)
	return out, nil
}

func runOf(e undo.Edit) run {
	r := run{counts: countsOf(e.Counts), First: e.First, Last: e.Last,
		Revisions: e.Revisions.String(), Time: max(0, e.Began.UnixMilli()), User: e.User,
		Keys: e.Keys, Key: sampleOf(e.Key), Subjects: subjectsOf(e.Run),
		Folder:  sampleOf(e.Prefix[:strings.LastIndexByte(e.Prefix, '/')+1]),
		Release: path.Join(e.Release.Namespace, e.Release.Name),
		Repeats: e.Repeats, Object: nameOf(e.Root, e.Key, e.ObjectKind),
		Partial: e.Partial || e.Cut, Leased: e.Leased, Requests: e.Requests, Command: e.Command}
	if e.User == undo.AnotherUser {
		r.User, r.OtherUser = "", true
	}
	if e.Requests == 1 || e.Root != "" { // one step in the deletion of an object is of no use
		return r
	}
	for _, p := range e.Parts {
		r.Parts = append(r.Parts, part{countsOf(p.Counts), p.Revision, sampleOf(p.Prefix)})
	}
	return r
}
