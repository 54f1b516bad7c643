package render

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/programs/loss"
)

// refuseLoss fails if the cluster has lost keys or values from which the file was made.
func (f *templateFile) refuseLoss(
	ctx context.Context, keys *keyCopy, groups []loss.Group, noKeys bool,
) error {
	if len(groups) == 0 {
		return nil
	}
	isConfirmed := slices.ContainsFunc(groups, func(g loss.Group) bool {
		return slices.ContainsFunc(g.All, loss.IsConfirmation)
	})
	// confd or an earlier release has made the file, so its keys are not known.
	if !f.origin.exists && noKeys && !isConfirmed {
		folder := strings.TrimSuffix(groups[0].From, "/") + "/"
		return fmt.Errorf("the cluster has none of its keys. It may be an emptied or a wrong one. "+
			"Write the keys, or confirm that they are right as they are: %v", loss.Confirm(folder))
	}
	return f.origin.check(groups, keys.follower.Present(), keys.past(ctx), nil)
}
