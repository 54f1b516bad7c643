package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// PageReader is the call Changes of a member.
type PageReader func(context.Context, *inspectpb.ChangesRequest) (*inspectpb.ChangesPage, error)

// Each reads all pages, and moves the request forward. Its error may be an *archive.GoneError.
func (read PageReader) Each(
	ctx context.Context, get client.Op, q *inspectpb.ChangesRequest, each func(Change) error,
) error {
	q.Key, q.RangeEnd = get.KeyBytes(), get.RangeBytes()
	for q.From > 0 {
		page, err := read(ctx, q)
		if err != nil {
			return err
		}
		if page.Oldest > 0 {
			return &archive.GoneError{Oldest: page.Oldest, Why: page.Why}
		}
		marks := marksOf(page)
		for _, one := range page.Changes {
			c, err := changeOf(one)
			if err == nil {
				c.Mark = marks[c.Revision]
				err = each(c)
			}
			if err != nil {
				return err
			}
		}
		q.From, q.FromSub = page.Next, page.NextSub
	}
	return nil
}

func changeOf(m *inspectpb.PastChange) (c Change, err error) {
	c = Change{Revision: m.Revision, Kv: &client.KeyValue{}, Deleted: m.Deleted}
	if m.Time > 0 {
		c.Time = time.UnixMilli(m.Time).UTC()
	}
	if len(m.Previous) > 0 {
		c.Previous = &client.KeyValue{}
		err = proto.Unmarshal(m.Previous, c.Previous)
	}
	return c, errors.Join(err, proto.Unmarshal(m.Kv, c.Kv))
}

// History is the Source that a member has: its old revisions, and its local history.
type History struct {
	Client   *client.Client
	Revision int64
	Page     PageReader
	Until    int64 // if set, Changes ends with this revision
}

// probe checks that the keys can be read at a revision, and returns the current revision.
func (h History) probe(ctx context.Context, r Range, revision int64) (int64, error) {
	resp, err := h.Client.Do(ctx,
		r.get(client.WithRev(revision), client.WithKeysOnly(), client.WithLimit(1)))
	if err != nil {
		return 0, err
	}
	return resp.Get().Header.Revision, nil
}

// Keys implements Source. The error may be an *archive.GoneError.
func (h History) Keys(ctx context.Context, r Range) bulk.KeyStream {
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		_, err := h.probe(ctx, r, h.Revision)
		if !errors.Is(err, rpctypes.ErrCompacted) {
			return bulk.EachKey(r.Read(ctx, h.Client, client.WithRev(h.Revision)), each)
		}
		latest, err := h.probe(ctx, r, 0)
		if err != nil {
			return err
		}
		return h.Rewind(ctx, r, latest, each)
	})
}

// Rewind finds the keys of a compacted revision. Each of them is unchanged since, or a later change
// has replaced it.
func (h History) Rewind(
	ctx context.Context, r Range, latest int64, each func(*client.KeyValue) error,
) error {
	replaced := &bulk.Spool{Order: bulk.ByKey}
	defer replaced.Close()
	q := &inspectpb.ChangesRequest{From: h.Revision + 1, To: latest, ExistedAt: h.Revision}
	err := h.Page.Each(ctx, r.get(), q, func(c Change) error {
		if c.Previous == nil || !r.has(c.Previous.Key) {
			return nil
		}
		return replaced.Add(bulk.Restoring(c.Previous))
	})
	if err != nil {
		return err
	}
	return bulk.JoinKeys(replaced.Keys(), r.Read(ctx, h.Client, client.WithRev(latest)),
		func(then, now *client.KeyValue) error {
			switch {
			case then != nil:
				return each(then)
			case now.ModRevision <= h.Revision:
				return each(now)
			}
			return nil
		})
}

// Changes implements Source. It gives each change once, and in order.
func (h History) Changes(ctx context.Context, r Range, each func(Change) error) error {
	latest, err := h.probe(ctx, r, 0)
	if err != nil {
		return err
	}
	latest = cmp.Or(h.Until, latest)
	var incomplete error
	for after := h.Revision; after < latest; {
		q := &inspectpb.ChangesRequest{From: after + 1, To: latest, Previous: true}
		err = h.Page.Each(ctx, r.get(), q, func(c Change) error {
			if !r.has(c.Kv.Key) {
				return nil
			}
			return each(c)
		})
		if err == nil {
			break
		}
		gone, ok := errors.AsType[*archive.GoneError](err)
		if !ok || gone.Oldest <= after {
			return err
		}
		after, incomplete = gone.Oldest, fmt.Errorf("%w: %w", ErrIncomplete, gone)
	}
	return incomplete
}

// Restarted implements Source. Changes of keys do not show a restart.
func (History) Restarted(context.Context, kube.Root) bool { return true }

// LooksForeign implements Source.
func (History) LooksForeign() bool { return false }

// Flags implements Source.
func (h History) Flags(kube.Key) (int64, string) { return h.Revision, "" }
