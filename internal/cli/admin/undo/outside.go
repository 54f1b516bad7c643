package undo

import (
	"context"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// warnOfOutside says that the plan takes back only a part of a change. It prints before the plan's
// own command, so that this one stays the last.
func (u *undo) warnOfOutside(ctx context.Context) {
	o := u.plan.Outside(ctx)
	if o.Keys > 0 {
		did := "written " + words.Counted(o.Keys, "key")
		if o.Deleted > 0 {
			did = "deleted " + words.Counted(o.Deleted, "key")
		}
		if o.Deleted > 0 && o.Keys > o.Deleted {
			did += " and written " + words.Counted(o.Keys-o.Deleted, "key")
		}
		u.Note("Warning: this undo covers only a part of a change, which has also %s outside of "+
			"%s, such as %s. To preview that part, run `%s`", did, words.Shown(u.Prefix),
			words.Shown(o.Example), frame.RevertLine(o.Folder, o.Revisions, u.connection))
	}
	if o.Unchecked {
		u.Note("Warning: this undo may cover only a part of a change. The changes outside of %s "+
			"could not be read to their end.", words.Shown(u.Prefix))
	}
}
