package webundo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo"
)

type outcome struct {
	Written   int64       `json:"written"`
	Unsure    int64       `json:"unsure,omitempty"`    // may be written, too
	Unchecked bool        `json:"unchecked,omitempty"` // controllers have yet to see the objects
	Revisions string      `json:"revisions"`           // of the writes, for the undo of this undo
	Left      undo.Reason `json:"left,omitempty"`      // of one of the keys that were left alone
	Missing   int         `json:"missing,omitempty"`   // written, and gone again at the check
	Findings  []string    `json:"findings,omitempty"`
	Error     string      `json:"error,omitempty"` // what has failed after the first write
}

// apply plans again, for the ticked keys alone: the member keeps nothing of a preview, and the
// checks for Kubernetes depend on the selection.
func apply(ctx context.Context, s *session, q *request) (any, error) {
	if q.Seen == 0 {
		return nil, status.Error(codes.InvalidArgument, "give seen, the revision of the preview")
	}
	ticked := setOf(slices.Concat(q.Keys, q.Named))
	if q.Exact {
		ticked[string(q.Prefix)] = true
	}
	out, choice := &outcome{}, q.choice()
	choice.Match = func(key string) bool { return ticked[key] }
	// Choice.SeenAt cannot see a deletion after the preview, because it leaves no key.
	err := s.historyAt(q.Seen).Changes(ctx, choice.Range, func(c undo.Change) error {
		if c.Deleted {
			delete(ticked, string(c.Kv.Key))
			out.Left = undo.ChangedLater
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	plan, err := s.plan(ctx, q.At, choice, func(one undo.Step) error {
		if one.Left == "" && !s.mayWrite(one.Key) {
			return fmt.Errorf("%w: this user may not write %q", rpctypes.ErrPermissionDenied,
				one.Key)
		}
		out.Unchecked = out.Unchecked || one.Left == "" && objectOf(one) != nil
		out.Left = cmp.Or(out.Left, one.Left)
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
	switch {
	case done.Denied > 0:
		out.Left = denied
	case done.Expired > 0:
		out.Left = undo.LeaseEnded
	case done.Conflicts > 0:
		out.Left = undo.ChangedLater
	}
	out.Written, out.Unsure, out.Revisions = done.Written, done.Unsure, done.Revisions.String()
	out.Findings = findingsOf(plan)
	return out, nil
}
