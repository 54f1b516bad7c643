package loss

import (
	"context"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// History returns the keys that a range had at a revision, each with the revision of its creation.
type History func(r follow.Range, revision int64) (map[string]int64, error)

// HistoryOf reads that of a cluster.
func HistoryOf(ctx context.Context, c *client.Client) History {
	return func(r follow.Range, revision int64) (map[string]int64, error) {
		return creationsAt(ctx, c, r, revision)
	}
}

func creationsAt(
	ctx context.Context, c *client.Client, r follow.Range, revision int64,
) (map[string]int64, error) {
	created := map[string]int64{}
	for kv, err := range c.Range(ctx, r.From, r.To, client.WithRev(revision), client.WithKeysOnly()) {
		if err != nil {
			return nil, err
		}
		created[string(kv.Key)] = kv.CreateRevision
	}
	return created, nil
}
