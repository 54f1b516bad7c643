package apply

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// This file names the keys that somebody has changed since the last apply, such as with a hotfix,
// and that this one would overwrite. The members know which revisions an apply has made.

// maxQuestions bounds the calls of each search. A member may ask all others for the author.
const maxQuestions = 50

// editFinder reads the history of keys, up to the revision of a plan.
type editFinder struct {
	inspect inspectpb.InspectClient
	plan    *plan
}

// versions returns the newest one first.
func (f editFinder) versions(ctx context.Context, key string) ([]*inspectpb.Version, error) {
	page, err := f.inspect.History(ctx,
		&inspectpb.HistoryRequest{Key: []byte(key), Before: f.plan.change.Revision + 1})
	return page.GetVersions(), err
}

// lastApplyIn returns the revision of the newest version that an apply has written, or 0.
func lastApplyIn(versions []*inspectpb.Version) int64 {
	for _, v := range versions {
		if v.Command == changemark.Apply {
			return v.Revision
		}
	}
	return 0
}

// lastApply returns the revision of the last apply in the prefix, or 0. It asks for the present
// keys, because a compaction leaves those.
func (f editFinder) lastApply(ctx context.Context) (last int64, _ error) {
	revisions := slices.Sorted(maps.Keys(f.plan.keyOfRevision))
	for _, revision := range slices.Backward(revisions[max(0, len(revisions)-maxQuestions):]) {
		if revision <= last {
			break
		}
		versions, err := f.versions(ctx, f.plan.keyOfRevision[revision])
		if err != nil {
			return 0, err
		}
		last = max(last, lastApplyIn(versions))
	}
	return last, nil
}

// print writes a line for each key.
func (f editFinder) print(ctx context.Context, out io.Writer) error {
	last, err := f.lastApply(ctx)
	if err != nil {
		return err
	}
	// Somebody may have deleted a key that is missing. Those that exist come first.
	suspects := slices.DeleteFunc(slices.Clone(f.plan.change.Writes), func(w bulk.Write) bool {
		return w.Seen != 0 && w.Seen <= last
	})
	slices.SortStableFunc(suspects, func(a, b bulk.Write) int {
		return cmp.Compare(b.Seen, a.Seen)
	})
	asked := min(len(suspects), maxQuestions)
	for _, w := range suspects[:asked] {
		versions, err := f.versions(ctx, w.Key)
		if err != nil {
			return err
		}
		// Members forget the oldest marks first. So after a known apply, no other one is unknown.
		since := max(last, lastApplyIn(versions))
		if since > 0 && len(versions) > 0 && versions[0].Revision > since {
			_, _ = fmt.Fprintf(out, "! %s %s.\n", words.Shown(w.Key), describeEdit(versions[0]))
		}
	}
	unasked := slices.DeleteFunc(suspects[asked:], func(w bulk.Write) bool { return w.Seen == 0 })
	if last > 0 && len(unasked) > 0 {
		_, _ = fmt.Fprintf(out, "! %s changed since the last apply, too.\n",
			words.Counted(int64(len(unasked)), "more key"))
	}
	return nil
}

func describeEdit(v *inspectpb.Version) string {
	text := "was changed since the last apply"
	if v.Deleted {
		text = "was deleted since the last apply"
	}
	switch {
	case v.User != "":
		text += ", by " + words.Shown(v.User)
	case v.OtherUser: // only root sees the names of others
		text += ", by another user"
	}
	if v.Command != "" {
		text += ", with " + words.Shown(v.Command)
	}
	if v.Time != 0 {
		text += ", at " + time.UnixMilli(v.Time).UTC().Format(time.DateTime) + " UTC"
	}
	return fmt.Sprintf("%s, in revision %d", text, v.Revision)
}

// showEdits never stops an apply: the files decide, whatever the history shows.
func (a *apply) showEdits(ctx context.Context, c *client.Client, p *plan, out io.Writer) {
	if len(p.change.Writes) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, a.Timeout())
	defer cancel()
	err := editFinder{inspectpb.NewInspectClient(c.ActiveConnection()), p}.print(ctx, out)
	if err != nil && status.Code(err) != codes.Unimplemented { // as with etcd
		a.Note("Warning: the history could not be read, so a key that somebody has changed since "+
			"the last apply may have no mark: %v", client.ContextError(ctx, err))
	}
}
