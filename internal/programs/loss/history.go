package loss

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// History returns the keys that a range had at a revision, each with the revision of its creation.
// If that revision is compacted, it returns those of the oldest one, and rpctypes.ErrCompacted.
type History func(r follow.Range, revision int64) (map[string]int64, error)

// HistoryOf reads that of a cluster.
func HistoryOf(ctx context.Context, c *client.Client) History {
	return func(r follow.Range, revision int64) (map[string]int64, error) {
		created, err := creationsAt(ctx, c, r, revision)
		if errors.Is(err, rpctypes.ErrFutureRev) { // the cluster was restored just now
			return nil, nil
		}
		if !errors.Is(err, rpctypes.ErrCompacted) {
			return created, err
		}
		// Settings are often much older than the history, and their deletion is not.
		if revision, err = OldestRevision(ctx, c, r.From, revision); err == nil {
			created, err = creationsAt(ctx, c, r, revision)
		}
		return created, cmp.Or(err, rpctypes.ErrCompacted)
	}
}

// watchTimeout ends the wait for a compaction that the member of the watch does not have.
const watchTimeout = 10 * time.Second

// OldestRevision takes a compacted revision. In etcd's API, only a watch tells where the history
// begins.
func OldestRevision(
	ctx context.Context, c *client.Client, key string, compacted int64,
) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	var err error
	for response := range c.Watch(ctx, key, client.WithRev(compacted)) {
		if response.CompactRevision > 0 {
			return response.CompactRevision, nil
		}
		err = response.Err()
	}
	return 0, fmt.Errorf("find the oldest revision: %w", cmp.Or(err, ctx.Err(), io.EOF))
}

func creationsAt(
	ctx context.Context, c *client.Client, r follow.Range, revision int64,
) (map[string]int64, error) {
	created := map[string]int64{}
	old := c.Range(ctx, r.From, r.To, client.WithRev(revision), client.WithKeysOnly())
	for kv, err := range old {
		if err != nil {
			return nil, err
		}
		created[string(kv.Key)] = kv.CreateRevision
	}
	return created, nil
}
