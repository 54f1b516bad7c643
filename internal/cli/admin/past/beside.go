package past

import (
	"cmp"
	"context"
	"errors"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
)

var errHasChanged = errors.New("a key has changed")

// IsQuietBeside asks the members whether the keys below the prefix outer, except for those below
// inner, were left alone from the moment until the revision last. It is false if they cannot tell.
func (o *OldKeys) IsQuietBeside(
	ctx context.Context, c *client.Client, outer, inner string, last int64,
) bool {
	const lowestKey = "\x00" // as the end of a range, it stands for no end
	afterInner := client.GetPrefixRangeEnd(inner)
	if o.Backup != nil || o.Archive.URL != "" || o.Revision == 0 || afterInner == lowestKey {
		return false
	}
	members, err := dialPast(o.Session, c)
	if err != nil {
		return false
	}
	defer members.close()
	isQuiet := func(from, to string) bool {
		q := &inspectpb.ChangesRequest{From: o.Revision + 1, To: last}
		return members.changes(ctx, client.OpGet(from, client.WithRange(to)), q,
			o.NewProgress("reading: revision %s"), func(Change) error { return errHasChanged }) == nil
	}
	return isQuiet(cmp.Or(outer, lowestKey), inner) &&
		isQuiet(afterInner, client.GetPrefixRangeEnd(outer))
}
