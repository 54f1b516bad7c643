package undo

import (
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
)

// runOnLastChange is run for a user who has named no moment.
func (u *undo) runOnLastChange(ctx context.Context, c *client.Client) error {
	offer, err := u.LastChange(ctx, c, u.connection)
	if err != nil {
		return err
	}
	u.At, u.foundMoment, u.ambiguous = archive.At{Revision: offer.First - 1}, true, offer.Ambiguous
	// The moment alone would also bring back what others delete later.
	u.revisions, u.deleteCreated = offer.Revisions, true
	return u.run(ctx, c)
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
