package source

import (
	"context"
	"crypto/rand"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Retry ends the halt of a rollout, and returns it. It changes nothing if there is none, or if its
// reason is roster.Unreadable.
func Retry(ctx context.Context, c *client.Client, service string) (*roster.Halt, error) {
	for {
		r, err := readRoster(ctx, c, service)
		if err != nil {
			return nil, err
		}
		next, halt := r.AfterRetry(rand.Text()[:10])
		if halt == nil || halt.Reason == roster.Unreadable {
			return halt, nil
		}
		key := roster.StateKey(service)
		response, err := c.Txn(ctx).
			If(client.Compare(client.ModRevision(key), "=", r.Stored.Modified)).
			Then(client.OpPut(key, next.Encode(), client.WithIgnoreLease())).Commit()
		if err != nil || response.Succeeded {
			return halt, err
		}
	}
}

func readRoster(ctx context.Context, c *client.Client, service string) (*roster.Roster, error) {
	f := RecordFollower(c, follow.Prefix(roster.Prefix(service)))
	for update, err := range f.Updates(client.WithRequireLeader(ctx)) {
		if err != nil {
			return nil, err
		}
		return ReadRecords(&roster.Reader{Service: service}, update, f.Position()), nil
	}
	return nil, ctx.Err()
}
