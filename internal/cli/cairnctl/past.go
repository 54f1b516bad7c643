package cairnctl

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
)

// errNoPast is the response of an etcd, and of cairn before 0.4.0.
var errNoPast = errors.New("the server is an etcd, or an older cairn")

// pastClient calls the service Past. Members differ in what they remember, so it tries each one.
type pastClient struct {
	*app
	conns []*grpc.ClientConn
	names []string
	good  int // the one that has answered last
}

func (a *app) dialPast(c *client.Client) (*pastClient, error) {
	p := &pastClient{app: a, names: c.Endpoints()}
	for _, endpoint := range p.names {
		conn, err := c.Dial(endpoint)
		if err != nil {
			p.close()
			return nil, err
		}
		p.conns = append(p.conns, conn)
	}
	return p, nil
}

func (p *pastClient) close() {
	for _, conn := range p.conns {
		_ = conn.Close()
	}
}

// ask returns nil if one member succeeds, and else the error that tells most.
func (p *pastClient) ask(
	ctx context.Context, call func(context.Context, inspectpb.PastClient) error,
) (best error) {
	rank := func(err error) int64 {
		if gone, ok := errors.AsType[*archive.GoneError](err); ok {
			return math.MaxInt64 - gone.Oldest
		}
		return map[codes.Code]int64{codes.OutOfRange: 2, codes.Unimplemented: 1}[status.Code(err)]
	}
	var silent []string
	for range p.conns {
		_, err := paced(ctx, p.app, func(ctx context.Context) (any, error) {
			return nil, call(ctx, inspectpb.NewPastClient(p.conns[p.good]))
		})
		if err == nil {
			return nil
		}
		if rank(err) == 0 {
			silent = append(silent, p.names[p.good])
		}
		if best == nil || rank(err) > rank(best) {
			best = err
		}
		p.good = (p.good + 1) % len(p.conns)
	}
	if rank(best) > 0 && silent != nil {
		p.note("Warning: %s did not respond, and may have more history. If so, try again.",
			strings.Join(silent, ", "))
	}
	switch status.Code(best) {
	case codes.Unimplemented:
		return errNoPast
	case codes.OutOfRange:
		return errors.New(status.Convert(best).Message())
	}
	return client.ContextError(ctx, best)
}

func (p *pastClient) revisionAt(ctx context.Context, get client.Op, t time.Time) (int64, error) {
	var answer *inspectpb.RevisionAnswer
	err := p.ask(ctx, func(ctx context.Context, c inspectpb.PastClient) (err error) {
		answer, err = c.Revision(ctx, &inspectpb.RevisionRequest{Key: get.KeyBytes(),
			RangeEnd: get.RangeBytes(), Time: t.UnixMilli()}, grpc.WaitForReady(false))
		return err
	})
	return answer.GetRevision(), err
}

// change is one change of one key.
type change struct {
	in       revision // what the source knows about its revision
	kv       *client.KeyValue
	previous *client.KeyValue // nil if the key was new, or if the source does not tell
	deleted  bool
}

// changes reads all pages, and moves the request forward. Its error may be an *archive.GoneError.
func (p *pastClient) changes(
	ctx context.Context, get client.Op, q *inspectpb.ChangesRequest, progress *progress,
	each func(change) error,
) error {
	defer progress.clear()
	for q.Key, q.RangeEnd = get.KeyBytes(), get.RangeBytes(); q.From > 0; {
		var page *inspectpb.ChangesPage
		if err := p.ask(ctx, func(ctx context.Context, c inspectpb.PastClient) (err error) {
			page, err = c.Changes(ctx, q, grpc.WaitForReady(false))
			if page.GetOldest() > 0 {
				return &archive.GoneError{Oldest: page.Oldest, Why: page.Why}
			}
			return err
		}); err != nil {
			return err
		}
		for _, one := range page.Changes {
			c, err := changeOf(one)
			if err == nil {
				err = each(c)
			}
			if err != nil {
				return err
			}
		}
		progress.set(q.From)
		q.From, q.FromSub = page.Next, page.NextSub
	}
	return nil
}

func changeOf(m *inspectpb.PastChange) (c change, err error) {
	c = change{in: revision{Revision: m.Revision}, kv: &client.KeyValue{}, deleted: m.Deleted}
	if m.Time > 0 {
		c.in.Time = time.UnixMilli(m.Time).UTC()
	}
	if len(m.Previous) > 0 {
		c.previous = &client.KeyValue{}
		err = proto.Unmarshal(m.Previous, c.previous)
	}
	return c, errors.Join(err, proto.Unmarshal(m.Kv, c.kv))
}

// oldKeys is some keys at an earlier moment. They come from the archive if the user has named one,
// and else from the cluster.
type oldKeys struct {
	*app
	selection
	at       archive.At
	archive  archivecmd.Flags
	revision int64 // that at means; known when the stream has begun
}

const atHelp = "rev:N, 10m (ago), or a time in UTC; with an archive also entry:N and latest"

func (o *oldKeys) parseAt(text string) (err error) {
	if o.at, err = archive.ParseAt(text, time.Now()); err != nil {
		return etcdctl.BadArgs("--at: %w", err)
	}
	if o.archive.URL == "" && o.at.Revision == 0 && o.at.Time.IsZero() {
		return etcdctl.BadArgs("without --archive, --at takes rev:N, 10m (ago), or a time")
	}
	return nil
}

// stream returns the keys. With an archive, c may be nil.
func (o *oldKeys) stream(ctx context.Context, c *client.Client) keyStream {
	return streamOf(func(each func(*client.KeyValue) error) error {
		if o.archive.URL != "" {
			return o.fromArchive(ctx, c, each)
		}
		return o.fromCluster(ctx, c, each)
	})
}

func (o *oldKeys) fromCluster(
	ctx context.Context, c *client.Client, each func(*client.KeyValue) error,
) error {
	latest, err := checkRead(ctx, c, o.prefix, 0, o.options()...)
	if err != nil {
		return err
	}
	past, err := o.dialPast(c)
	if err != nil {
		return err
	}
	defer past.close()
	if o.revision = o.at.Revision; !o.at.Time.IsZero() {
		if o.revision, err = past.revisionAt(ctx, o.get(), o.at.Time); err != nil {
			return fmt.Errorf("the revision at %v is not known: %w. Give --at rev:N, which "+
				"`cairn history` finds", o.at, err)
		}
		o.note("At %v, the cluster had rev:%d.", o.at, o.revision)
	} else if o.revision == 0 {
		o.revision = latest
	}
	_, compacted := checkRead(ctx, c, o.prefix, o.revision, o.options()...)
	if compacted == nil {
		return eachKey(o.read(ctx, c, client.WithRev(o.revision)), each)
	}
	if !errors.Is(compacted, rpctypes.ErrCompacted) {
		return compacted
	}
	err = o.rewind(ctx, c, past, latest, each)
	if _, gone := errors.AsType[*archive.GoneError](err); gone {
		return fmt.Errorf("compaction has removed revision %d, and %w. %s", o.revision, err, whoHasMore)
	} else if errors.Is(err, errNoPast) {
		return compacted
	}
	return err
}

const whoHasMore = "Another member (--endpoints), an archive (--archive) or a backup may have more"

// rewind finds the keys of a compacted revision. Each of them is unchanged since, or a later change
// has replaced it.
func (o *oldKeys) rewind(
	ctx context.Context, c *client.Client, past *pastClient, latest int64,
	each func(*client.KeyValue) error,
) error {
	replaced := &spool{order: byKey}
	defer replaced.close()
	q := &inspectpb.ChangesRequest{From: o.revision + 1, To: latest, ExistedAt: o.revision}
	if err := past.changes(ctx, o.get(), q, o.newProgress("reading: revision %s"),
		func(c change) error {
			if c.previous == nil || !o.has(string(c.previous.Key)) {
				return nil
			}
			return replaced.add(restoring(c.previous))
		}); err != nil {
		return err
	}
	return joinKeys(replaced.keys(), o.read(ctx, c, client.WithRev(latest)),
		func(then, now *client.KeyValue) error {
			switch {
			case then != nil:
				return each(then)
			case now.ModRevision <= o.revision:
				return each(now)
			}
			return nil
		})
}
