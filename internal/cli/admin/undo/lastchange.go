package undo

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	planner "github.com/cairn-kv/cairn/internal/undo"
)

// runOnLastChange is run for a user who has named no moment.
func (u *undo) runOnLastChange(ctx context.Context, c *client.Client) error {
	u.KeepChanges()
	offer, err := u.LastChange(ctx, c, u.connection)
	if err != nil {
		return err
	}
	u.At = archive.At{Revision: offer.Revisions.First() - 1}
	u.foundMoment, u.ambiguous = true, offer.Ambiguous
	// The moment alone would also bring back what others delete later.
	u.revisions, u.deleteCreated = offer.Revisions, true
	u.mayGoOn = planner.MayGoOn(offer.Command)
	return u.run(ctx, c)
}

// takeWholeChanges adds to --revisions the rest of each change that its sender has marked. A change
// that still runs counts up to the preview, or else up to latest: the plan has read no more.
func (u *undo) takeWholeChanges(ctx context.Context, c *client.Client, latest int64) error {
	if u.revisionList == nil || u.Backup != nil { // a backup has no marks
		return nil
	}
	until := max(cmp.Or(int64(u.previewed), latest), u.revisions.Last())
	whole, marks, err := planner.WholeChanges(u.revisions, until,
		func(each func(planner.Change) error) error {
			return u.Since(ctx, c, func(c past.Change) error {
				if !u.Range().Match(string(c.Kv.Key)) {
					return nil
				}
				return each(c.ForPlanner())
			})
		})
	if err != nil {
		return err
	}
	for _, mark := range marks {
		u.mayGoOn = u.mayGoOn || planner.MayGoOn(mark.Command)
		taken, later := mark.Revisions.Split(until)
		if later != nil {
			u.Note("Left alone: the revisions %v, which that %s has made after the preview.", later,
				mark.Command)
		}
		if mark.Partial() {
			u.Note("Warning: one %s has begun at revision %d, and the members know its revisions "+
				"only from %d on. The undo takes those.", mark.Command, mark.First,
				mark.Revisions.First())
		} else if !u.revisions.Covers(taken) {
			u.Note("The revisions %v are one %s, so the undo takes them all.", taken, mark.Command)
		}
	}
	u.revisions, u.At = whole, archive.At{Revision: whole.First() - 1}
	return nil
}

// checkOnlyBringsBack guards a --yes without a moment, whose user has seen no preview. Such an undo
// never resets or deletes a key, and never chooses between two changes.
func (u *undo) checkOnlyBringsBack() error {
	switch {
	case !u.foundMoment:
		return nil
	case u.found.reset > 0 || u.found.created > 0:
		return fmt.Errorf("the undo of the last change would reset or delete keys, so it needs "+
			"its revisions. Nothing was written. To do it: %s", u.plan.Writes.Again)
	case u.ambiguous:
		return fmt.Errorf("the mistake may be the last deletion, or the one that is named above "+
			"it. Nothing was written. For the last one: %s", u.plan.Writes.Again)
	}
	return nil
}
