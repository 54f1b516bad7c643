package undo

import (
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
	return u.run(ctx, c)
}

// takeWholeChanges adds to --revisions the rest of each change that its sender has marked.
func (u *undo) takeWholeChanges(ctx context.Context, c *client.Client) error {
	if u.revisionList == nil || u.Backup != nil { // a backup has no marks
		return nil
	}
	whole, extended, err := planner.WholeChanges(u.revisions,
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
	for _, mark := range extended {
		if mark.Partial() {
			u.Note("Warning: one %s has begun at revision %d, and the members know its revisions "+
				"only from %d on. The undo takes those.", mark.Command, mark.First,
				mark.Revisions.First())
		} else {
			u.Note("The revisions %v are one %s, so the undo takes them all.", mark.Revisions,
				mark.Command)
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
