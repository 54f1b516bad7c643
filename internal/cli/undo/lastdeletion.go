package undo

import (
	"context"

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
	if !deletion.Alone { // the moment would also bring back what others have deleted since
		u.revisions, u.deleteCreated = deletion.Revisions, true
	}
	return u.run(ctx, c)
}
