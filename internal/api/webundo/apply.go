package webundo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// unchanged is the reason for a ticked key that is already as the undo would make it.
const unchanged undo.Reason = "unchanged"

// outcome counts the ticked keys. Only after an Error are there keys that it does not count.
type outcome struct {
	Written   int64                 `json:"written"`
	Unsure    int64                 `json:"unsure,omitempty"` // may be written, too
	Left      map[undo.Reason]int64 `json:"left"`
	Revisions string                `json:"revisions"` // of the writes, for the undo of this undo

	Unchecked bool     `json:"unchecked,omitempty"` // controllers have yet to see the objects
	Missing   int      `json:"missing,omitempty"`   // written, and gone again at the check
	Findings  []string `json:"findings,omitempty"`
	Error     string   `json:"error,omitempty"` // what has failed after the first write
}

func (o *outcome) leave(why undo.Reason, keys int64) {
	if keys > 0 {
		o.Left[why] += keys
	}
}

// apply plans again, for the ticked keys alone: the member keeps nothing of a preview, and the
// checks for Kubernetes depend on the selection. An error means that it has written nothing.
func apply(ctx context.Context, s *session, q *request) (any, error) {
	if q.Seen == 0 {
		return nil, status.Error(codes.InvalidArgument, "give seen, the revision of the preview")
	}
	ticked := setOf(slices.Concat(q.Keys, q.Named))
	if q.Exact {
		ticked[string(q.Prefix)] = true
	}
	out, choice := &outcome{Left: map[undo.Reason]int64{}}, q.choice()
	choice.Match = func(key string) bool { return ticked[key] }
	// Choice.SeenAt cannot see a deletion after the preview, because it leaves no key.
	err := s.historyAt(q.Seen).Changes(ctx, choice.Range, func(c undo.Change) error {
		if c.Deleted && ticked[string(c.Kv.Key)] {
			delete(ticked, string(c.Kv.Key))
			out.leave(undo.ChangedLater, 1)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	same := maps.Clone(ticked)
	plan, err := s.plan(ctx, q.At, choice, func(one undo.Step) error {
		if one.Left == "" && !s.mayWrite(one.Key) {
			return fmt.Errorf("%w: this user may not write %q", rpctypes.ErrPermissionDenied,
				one.Key)
		}
		out.Unchecked = out.Unchecked || one.Left == "" && objectOf(one) != nil
		if one.Left != "" {
			out.leave(one.Left, 1)
		}
		delete(same, one.Key)
		return nil
	})
	if err != nil {
		return nil, err
	}
	defer plan.Close()
	if command := pausingCommand(plan, q.At, q.Seen); command != "" {
		return nil, status.Error(codes.FailedPrecondition, "nothing was written: the controllers "+
			"of Kubernetes may delete these objects again. This command can pause them: "+command)
	}
	if mark, ok := changemark.Parse(q.Mark); ok {
		ctx = changemark.With(ctx, mark)
	}
	done, err := plan.Apply(ctx)
	if err == nil {
		present := choice.Read(ctx, s.client, client.WithKeysOnly())
		err = plan.EachMissing(ctx, done, present, func(string) { out.Missing++ })
	}
	if err != nil && done.Written+done.Unsure == 0 {
		return nil, err
	}
	if err != nil { // without the advice for the command line
		out.Error = statusOf(cmp.Or(errors.Unwrap(err), err)).Message()
	}
	out.leave(unchanged, int64(len(same)))
	out.leave(denied, done.Denied)
	out.leave(undo.LeaseEnded, done.Expired)
	out.leave(undo.ChangedLater, done.Conflicts)
	out.Written, out.Unsure, out.Revisions = done.Written, done.Unsure, done.Revisions.String()
	out.Findings = plan.Findings(pageWording)
	return out, nil
}
