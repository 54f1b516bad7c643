package undo

import (
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
)

// runOnLastDeletion is run for a user who has named no moment.
func (u *undo) runOnLastDeletion(ctx context.Context, c *client.Client) error {
	deletion, err := u.LastDeletion(ctx, c, u.connection)
	if err != nil {
		return err
	}
	u.At, u.foundMoment = archive.At{Revision: deletion.First - 1}, true
	// The moment alone would also bring back what others delete later.
	u.revisions, u.deleteCreated = deletion.Revisions, true
	return u.run(ctx, c)
}

// checkOnlyBringsBack refuses to reset or delete keys for a user who has only asked for deleted
// ones. An undo of revisions takes back whole transactions, and so their puts, too.
func (u *undo) checkOnlyBringsBack() error {
	deletes := u.deleteCreated && u.found.created > 0
	if !u.foundMoment || (u.found.reset == 0 && !deletes) {
		return nil
	}
	return fmt.Errorf("the last deletion came with other writes, and the undo would take them "+
		"back, too. Nothing was written. To do it: %s", u.plan.Writes.Again)
}
