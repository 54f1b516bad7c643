package client

import (
	"cmp"
	"context"
	"iter"

	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// Follower is for the packages and commands of cairn: other programs cannot name its types. They
// have Table.Follow, Table.FollowBatches and Table.Cache, which are made of it.
func (c *Client) Follower(cfg follow.Config) *follow.Follower {
	return follow.New(followSource{c}, cfg)
}

// follow gives all keys with a prefix, and then their changes. It ends with its first error: ctx
// has ended, the client is closed, or the server refuses the user.
func (c *Client) follow(ctx context.Context, prefix string) iter.Seq2[follow.Update, error] {
	return func(yield func(follow.Update, error) bool) {
		cfg := follow.Config{Ranges: []follow.Range{follow.Prefix(prefix)}, ChangesOnly: true}
		for update, err := range c.Follower(cfg).Updates(ctx) {
			if retry.IsTransient(err) && ctx.Err() == nil && c.ctx.Err() == nil {
				continue
			}
			if !yield(update, c.explain(err, "follow prefix "+prefix)) || err != nil {
				return
			}
		}
	}
}

// followSource calls c.KV and c.Watcher, which a program may have replaced, as for a namespace.
type followSource struct{ c *Client }

// bounds returns a range as the API wants it: there, the zero byte stands for no bound.
func bounds(r follow.Range) (key string, end OpOption) {
	return cmp.Or(r.From, "\x00"), WithRange(cmp.Or(r.To, "\x00"))
}

func queryOptions(q follow.Query) []OpOption {
	if q.Serializable {
		return []OpOption{WithRev(q.Revision), WithSerializable()}
	}
	return []OpOption{WithRev(q.Revision)}
}

func (s followSource) Count(ctx context.Context, q follow.Query) (follow.Count, error) {
	key, end := bounds(q.Range)
	var header metadata.MD
	opts := append(queryOptions(q), end, func(op *Op) { op.historyHeader = &header })
	if q.WrittenAfter == 0 {
		opts = append(opts, WithCountOnly())
	} else { // the count ignores the filter and the limit
		opts = append(opts, WithMinModRev(q.WrittenAfter+1), WithKeysOnly(), WithLimit(1))
	}
	r, err := s.c.KV.Do(ctx, OpGet(key, opts...))
	if err != nil {
		return follow.Count{}, err
	}
	got := r.Get()
	now := presentOf(got.Header, header)
	return follow.Count{Keys: got.Count, Written: len(got.Kvs) > 0, Now: now.Position,
		Forks: now.Forks}, nil
}

func (s followSource) List(ctx context.Context, q follow.Query) iter.Seq2[*KeyValue, error] {
	return s.c.Range(ctx, q.From, q.To, queryOptions(q)...)
}

func (s followSource) Watch(
	ctx context.Context, r follow.Range, after follow.Position,
) iter.Seq[follow.Response] {
	return func(yield func(follow.Response) bool) {
		key, end := bounds(r)
		// Progress lets a quiet watch resume after a compaction of other keys' history.
		for resp := range s.c.Watch(ctx, key, end, WithRev(after.Revision+1), WithProgressNotify(),
			func(op *Op) {
				op.seen, op.reconnectNotify = history{after.Cluster, after.Revision, after.History},
					true
			}) {
			next := follow.Response{Events: resp.Events, Revision: resp.Header.GetRevision(),
				Err: resp.Err(), Restored: resp.restored}
			if resp.Created {
				next = follow.Response{Err: follow.ErrReconnected}
			}
			if !yield(next) || next.Err != nil {
				return
			}
		}
		yield(follow.Response{Err: cmp.Or(ctx.Err(), ErrWatcherClosed)})
	}
}
