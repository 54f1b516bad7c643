package source

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
)

var errTooMany = errors.New("a prefix has too many keys or bytes")

// Recall reads the settings of a revision from the history, with the user's own permissions. They
// are nil if the history does not have them any more.
func (s Source) Recall(
	ctx context.Context, c *client.Client, revision int64, newest *rollout.Settings,
) (*rollout.Settings, error) {
	all := make([][]*mvccpb.KeyValue, len(s.Prefixes))
	for i, prefix := range s.Prefixes {
		var err error
		all[i], err = readAtOrAfter(ctx, c, prefix, revision)
		switch {
		case errors.Is(err, errTooMany):
			return s.Unread(revision, errTooLarge(err)), nil
		case errors.Is(err, rpctypes.ErrPermissionDenied):
			return s.Unread(revision, s.explain(err)), nil
		case err != nil:
			return nil, err
		}
	}
	return s.Past(revision, all, newest), nil
}

// Past takes the keys of a revision, or of the oldest one that is left. It returns nil if they show
// that they have changed in between.
func (s Source) Past(
	revision int64, all [][]*mvccpb.KeyValue, newest *rollout.Settings,
) *rollout.Settings {
	at := newest.At
	at.Revision = revision
	settings := s.Settings(at, 0, all)
	if settings.Stamp.Change > revision {
		return nil
	}
	if settings.Stamp.Same(newest.Stamp) && newest.Stamp.Change <= revision {
		settings.Stamp.Change = max(settings.Stamp.Change, newest.Stamp.Change) // maybe a deletion
	}
	return settings
}

// readAtOrAfter reads at the oldest revision that is left, if the given one is compacted. Stable
// settings are often much older than the history, and have changed only now.
func readAtOrAfter(
	ctx context.Context, c *client.Client, prefix string, revision int64,
) ([]*mvccpb.KeyValue, error) {
	keys, err := readAt(ctx, c, prefix, revision)
	if errors.Is(err, rpctypes.ErrCompacted) {
		if revision, err = loss.OldestRevision(ctx, c, prefix, revision); err == nil {
			keys, err = readAt(ctx, c, prefix, revision)
		}
	}
	return keys, err
}

func readAt(
	ctx context.Context, c *client.Client, prefix string, revision int64,
) (keys []*mvccpb.KeyValue, _ error) {
	bytes, queues := 0, declared.NewJudge(c, prefix)
	queues.Revision = revision
	for kv, err := range c.Prefix(ctx, prefix, client.WithRev(revision)) {
		if err != nil {
			return nil, err
		}
		if queues.IsTask(ctx, kv) || hasRole(kv) {
			continue
		}
		keys, bytes = append(keys, kv), bytes+len(kv.Key)+len(kv.Value)
		if len(keys) > maxKeys || bytes > maxBytes {
			return nil, errTooMany
		}
	}
	return queues.Settings(ctx, keys)
}
