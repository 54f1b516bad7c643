package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

const promoteAttempts = 20

// Promote ends the latest timeline, so that its standbys finish. Without force, it refuses if the
// cluster may still run. A timeline that has ended stays as it is.
func (a *Archive) Promote(ctx context.Context, force bool) (*Timeline, error) {
	t, err := a.Find(ctx, At{})
	for attempt := 0; err == nil && t.End == 0; attempt++ {
		if !t.endKnown() {
			return nil, errors.Join(fmt.Errorf("no standby can reach the end of %s: start each "+
				"again with --finish, or restore with --at", a.URLOf(t.Name)), cmp.Or(t.Faults...))
		}
		if !force && t.age() < silence {
			return nil, fmt.Errorf("the cluster wrote to the archive %v ago, and may still take "+
				"writes. Stop it first. Then add --force, or wait %v", t.age().Round(time.Second),
				silence)
		}
		end := logObject{header: t.head.following(now())}
		end.End = t.NewRevision
		if err = a.createLog(ctx, &end); err == nil {
			t.End = end.End
		} else if errors.Is(err, objects.ErrExists) && attempt < promoteAttempts {
			err = a.readHead(ctx, t) // the leader was faster
		}
	}
	return t, err
}

// Awaits reports whether a restored cluster writes to the archive, and one of its members has not
// run yet. A restore for that member completes the cluster. Any other one would found it again.
func Awaits(all []*Timeline, id, member cluster.ID) bool {
	own := those(all, func(t *Timeline) bool { return belongsTo(t.Name, id) })
	mayHaveRun := func(t *Timeline) bool { // release 0.3.0 does not tell
		return slices.Contains(t.head.Started, member) || t.head.Every == 0 && t.age() > silence
	}
	return slices.ContainsFunc(own, (*Timeline).IsTip) && !slices.ContainsFunc(own, mayHaveRun)
}

// LastEntry returns the index at which a replay of the whole timeline ends.
func (t *Timeline) LastEntry() uint64 { return t.head.Last }
