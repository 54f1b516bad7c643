package webundo

import (
	"context"
	"errors"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo"
)

const (
	maxSteps      = 10_000
	maxNameBytes  = 2 << 20 // of all keys of a preview
	maxValueBytes = 2 << 20 // of all values of a preview; later steps have only sizes
	maxExcerpt    = 8 << 10 // of one value
)

// denied is the reason for a key that the caller may read, but not write.
const denied undo.Reason = "denied"

type preview struct {
	Steps    []step `json:"steps"`
	Revision int64  `json:"revision"`
	// Revisions are those of the request, with the rest of their changes. An apply takes them as
	// they are, so it writes nothing that the preview has not shown.
	Revisions string   `json:"revisions,omitempty"`
	Partial   bool     `json:"partial,omitempty"`   // the members have forgotten the start of a change
	TooLarge  bool     `json:"too_large,omitempty"` // no steps: a part could pass for the whole
	Findings  []string `json:"findings,omitempty"`
	Command   string   `json:"command,omitempty"` // see pausingCommand
	Outside   *outside `json:"outside,omitempty"`

	wholeValues bool
	nameBytes   int
	valueBytes  int
}

// outside is set if the plan covers only a part of a change. See undo.Outside.
type outside struct {
	Keys      int64  `json:"keys"`
	Deleted   int64  `json:"deleted"`
	Example   []byte `json:"example"`
	Folder    []byte `json:"folder"`
	Revisions string `json:"revisions"`
	Unchecked bool   `json:"unchecked"`
	// Both is a prefix with both sides of the change. It is nil if the caller may not read it.
	Both *[]byte `json:"both,omitempty"`
}

type step struct {
	Key    []byte      `json:"key"`
	Action undo.Action `json:"action"`
	Left   undo.Reason `json:"left,omitempty"`
	Old    *value      `json:"old,omitempty"`
	Now    *value      `json:"now,omitempty"`
	Leased bool        `json:"leased,omitempty"`
	Origin []byte      `json:"origin,omitempty"` // see undo.Step
	Object *objectName `json:"object,omitempty"`
	Diff   []string    `json:"diff,omitempty"` // of an object that exists at both moments
}

type value struct {
	Bytes    []byte `json:"bytes"` // may be only its beginning
	Size     int    `json:"size"`
	Revision int64  `json:"revision"`
	Created  int64  `json:"created"` // an undo in several requests sends older keys first
}

func makePreview(ctx context.Context, s *session, q *request) (any, error) {
	partial, err := s.takeWholeChanges(ctx, q)
	if err != nil {
		return nil, err
	}
	out := &preview{Steps: []step{}, Revision: s.revision, Revisions: q.revisions.String(),
		Partial: partial, wholeValues: q.Exact}
	choice := q.choice()
	choice.Values = true
	plan, err := s.plan(ctx, q.At, choice, func(one undo.Step) error {
		if q.revisions == nil && isNoise(one, q.Prefix) {
			return nil
		}
		if !s.mayWrite(one.Key) {
			one.Left = denied
		}
		return out.add(one)
	})
	if errors.Is(err, errTooLarge) && !q.Exact {
		return &preview{Steps: []step{}, TooLarge: true}, nil
	}
	if err != nil {
		return nil, err
	}
	defer plan.Close()
	out.Findings = plan.Findings(pageWording)
	out.Command = pausingCommand(plan, q.At, s.revision)
	if q.Exact { // the user looks at the versions of one key
		return out, nil
	}
	if o := plan.Outside(ctx); o.Keys > 0 || o.Unchecked {
		out.Outside = &outside{o.Keys, o.Deleted, []byte(o.Example), []byte(o.Folder),
			o.Revisions.String(), o.Unchecked, nil}
		both := []byte(o.FolderWith(choice.Prefix))
		if o.Keys > 0 && s.checkRead(ctx, &request{Prefix: both}) == nil {
			out.Outside.Both = &both
		}
	}
	return out, nil
}

func (p *preview) add(s undo.Step) error {
	p.nameBytes += len(s.Key)
	if len(p.Steps) == maxSteps || p.nameBytes > maxNameBytes {
		return errTooLarge
	}
	one := step{Key: []byte(s.Key), Action: s.Action, Left: s.Left, Leased: s.Lease != 0,
		Object: objectOf(s), Origin: []byte(s.Origin)}
	excerpt := maxExcerpt
	if one.Object != nil {
		excerpt = 0
		if s.Old != nil && s.Now != nil && p.valueBytes < maxValueBytes {
			one.Diff = shortDiff(s.Now.Value, s.Old.Value)
			p.valueBytes += decodedSize(s.Now.Value, s.Old.Value)
		}
	}
	one.Old, one.Now = p.valueOf(s.Old, excerpt), p.valueOf(s.Now, excerpt)
	p.Steps = append(p.Steps, one)
	return nil
}

func (p *preview) valueOf(kv *client.KeyValue, excerpt int) *value {
	if kv == nil {
		return nil
	}
	n := len(kv.Value)
	if !p.wholeValues {
		n = min(n, excerpt, max(0, maxValueBytes-p.valueBytes))
	}
	p.valueBytes += n
	return &value{append([]byte{}, kv.Value[:n]...), len(kv.Value), kv.ModRevision,
		kv.CreateRevision}
}
