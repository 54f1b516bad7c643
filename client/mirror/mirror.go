// Package mirror copies the keys of a prefix and follows their changes.
package mirror

import (
	"context"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

// pageSize is the largest number of keys in one response.
const pageSize = 1000

// Syncer copies keys.
type Syncer interface {
	// SyncBase sends all keys as they were at one revision, in pages. Both channels are closed at
	// the end. An error comes on the second one.
	SyncBase(ctx context.Context) (<-chan *client.GetResponse, chan error)
	// SyncUpdates sends all changes after SyncBase. It panics if there was neither a SyncBase nor a
	// revision.
	SyncUpdates(ctx context.Context) client.WatchChan
}

type syncer struct {
	c      *client.Client
	prefix string
	rev    int64
}

// NewSyncer returns a Syncer for the keys that begin with prefix, at a revision. 0 stands for the
// present one.
func NewSyncer(c *client.Client, prefix string, rev int64) Syncer { return &syncer{c, prefix, rev} }

func (s *syncer) SyncBase(ctx context.Context) (<-chan *client.GetResponse, chan error) {
	pages, failed := make(chan *client.GetResponse, 1), make(chan error, 1)
	// The first page sets the revision, before SyncUpdates can ask for it.
	first, err := s.page(ctx, s.prefix, pageSize)
	if err != nil {
		failed <- err
		close(pages)
		close(failed)
		return pages, failed
	}
	if s.rev == 0 {
		s.rev = first.Header.Revision
	}
	go func() { // ends with the last page, or with ctx
		defer close(failed)
		defer close(pages)
		for page := first; ; {
			select {
			case pages <- page:
			case <-ctx.Done():
				failed <- ctx.Err()
				return
			}
			if !page.More || len(page.Kvs) == 0 {
				return
			}
			last, limit := page.Kvs[len(page.Kvs)-1].Key, min(paging.Next(page.Kvs), pageSize)
			var err error
			if page, err = s.page(ctx, string(last)+"\x00", limit); err != nil {
				failed <- err
				return
			}
		}
	}()
	return pages, failed
}

// page reads the next keys of the prefix.
func (s *syncer) page(ctx context.Context, from string, limit int64) (*client.GetResponse, error) {
	end := client.WithRange(client.GetPrefixRangeEnd(s.prefix))
	if s.prefix == "" {
		end = client.WithFromKey()
	}
	return paging.Read(limit, func(limit int64) (*client.GetResponse, error) {
		return s.c.Get(ctx, from, end, client.WithLimit(limit), client.WithRev(s.rev))
	})
}

func (s *syncer) SyncUpdates(ctx context.Context) client.WatchChan {
	if s.rev == 0 {
		panic("unexpected revision = 0. Calling SyncUpdates before SyncBase finishes?")
	}
	return s.c.Watch(ctx, s.prefix, client.WithPrefix(), client.WithRev(s.rev+1))
}
