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
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// errForgotten says that the history of the cluster does not have some settings.
var errForgotten = errors.New("the cluster does not have them any more")

// Recall reads earlier settings from the history, with the user's own permissions. stamp has the
// prefixes of the source. newest has the layers that have not changed since.
func (s Source) Recall(
	ctx context.Context, c *client.Client, stamp *roster.Stamp, newest *rollout.Settings,
) (*rollout.Settings, error) {
	keys := make([][]*mvccpb.KeyValue, len(s.Prefixes))
	for i, l := range stamp.Layers {
		var err error
		switch {
		case l.ID == unread:
			err = errForgotten
		case l == newest.Stamp.Layers[i]:
			keys[i] = newest.Keys[i]
		default:
			keys[i], err = recallLayer(ctx, c, l, stamp.Revision)
		}
		if err != nil {
			return nil, err
		}
	}
	return s.Settings(stamp.Revision, keys), nil
}

// recallLayer reads at the oldest revision that is left, if that of the stamp is compacted. Good
// settings are often much older than the history, and have changed only now.
func recallLayer(
	ctx context.Context, c *client.Client, l roster.Layer, revision int64,
) ([]*mvccpb.KeyValue, error) {
	keys, err := readAt(ctx, c, l.Prefix, revision)
	if errors.Is(err, rpctypes.ErrCompacted) {
		if revision, err = loss.OldestRevision(ctx, c, l.Prefix, revision); err == nil {
			keys, err = readAt(ctx, c, l.Prefix, revision)
		}
	}
	switch {
	case errors.Is(err, rpctypes.ErrFutureRev), err == nil && roster.LayerOf(l.Prefix, keys) != l:
		return nil, errForgotten
	case err != nil:
		return nil, err
	}
	return keys, nil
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
			return nil, errForgotten // no program has run with these
		}
	}
	return queues.Settings(ctx, keys)
}
