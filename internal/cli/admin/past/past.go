// Package past reads earlier moments and changes of keys, from a cluster or from an archive. It has
// the command history.
package past

import (
	"cmp"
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

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/admin/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/undo"
)

// errNoPast is the response of an etcd.
var errNoPast = errors.New("the server is an etcd, or an older cairn")

// pastClient calls the service Past. Members differ in what they remember, so it tries each one.
type pastClient struct {
	*frame.Session
	conns []*grpc.ClientConn
	names []string
	good  int // the one that has answered last
}

func dialPast(a *frame.Session, c *client.Client) (*pastClient, error) {
	p := &pastClient{Session: a, names: c.Endpoints()}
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
		_, err := frame.Pace(ctx, p.Session, func(ctx context.Context) (any, error) {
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
		p.Note("Warning: %s did not respond, and may have more history. If so, try again.",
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

// Change is one change of one key.
type Change struct {
	In       Revision // what the source knows about its revision
	Kv       *client.KeyValue
	Previous *client.KeyValue // nil if the key was new, or if the source does not tell
	Deleted  bool
}

// changes reads all pages, and moves the request forward. Its error may be an *archive.GoneError.
func (p *pastClient) changes(
	ctx context.Context, get client.Op, q *inspectpb.ChangesRequest, progress *frame.Progress,
	each func(Change) error,
) error {
	defer progress.Clear()
	return p.pages(progress).Each(ctx, get, q, func(c undo.Change) error {
		in := Revision{Revision: c.Revision, Time: c.Time, mark: c.Mark}
		if c.Mark != nil && c.Mark.User == undo.AnotherUser {
			in.OtherUser = true
		} else if c.Mark != nil {
			in.User = c.Mark.User
		}
		return each(Change{in, c.Kv, c.Previous, c.Deleted})
	})
}

// pages takes each page from a member that has it.
func (p *pastClient) pages(progress *frame.Progress) undo.PageReader {
	return func(ctx context.Context, q *inspectpb.ChangesRequest) (*inspectpb.ChangesPage, error) {
		var page *inspectpb.ChangesPage
		progress.Set(q.From)
		err := p.ask(ctx, func(ctx context.Context, c inspectpb.PastClient) (err error) {
			page, err = c.Changes(ctx, q, grpc.WaitForReady(false))
			if page.GetOldest() > 0 {
				return &archive.GoneError{Oldest: page.Oldest, Why: page.Why}
			}
			return err
		})
		if page.GetNext() == 0 {
			progress.Clear()
		}
		return page, err
	}
}

// OldKeys is some keys at an earlier moment. They come from a backup or an archive if the user has
// named one, and else from the cluster.
type OldKeys struct {
	*frame.Session
	Selection
	At       archive.At
	Archive  archivecmd.Flags
	Revision int64 // that at means; known when the stream has begun

	Backup     *Backup
	BackupLine string // the user's command with --backup, as advice
	// Needs, if set, lets a source leave out the other keys of the selection.
	Needs func(key string) bool

	recent *recentChanges // see KeepChanges
}

const AtHelp = "rev:N, 10m (ago), or a time in UTC; with an archive also entry:N and latest"

func (o *OldKeys) ParseAt(text string) (err error) {
	if o.At, err = archive.ParseAt(text, time.Now()); err != nil {
		return frame.BadArgs("--at: %w", err)
	}
	if o.Backup != nil {
		return checkBackupMoment("--at", o.At)
	}
	if o.Archive.URL == "" && o.At.Revision == 0 && o.At.Time.IsZero() {
		return frame.BadArgs("without --archive, --at takes rev:N, 10m (ago), or a time")
	}
	return nil
}

// Below returns other keys at the same moment. If a stream has begun, they have its revision.
func (o *OldKeys) Below(prefix string) *OldKeys {
	other := *o
	other.Needs, other.recent = nil, nil
	if other.Selection = (Selection{Prefix: prefix}); o.Revision > 0 && o.Archive.URL == "" {
		other.At = archive.At{Revision: o.Revision}
	}
	return &other
}

// Stream returns the keys. With a backup or an archive, c may be nil.
func (o *OldKeys) Stream(ctx context.Context, c *client.Client) bulk.KeyStream {
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		if o.Backup != nil {
			return o.fromBackup(ctx, each)
		}
		if o.Archive.URL != "" {
			return o.fromArchive(ctx, c, each)
		}
		return o.fromCluster(ctx, c, each)
	})
}

func (o *OldKeys) fromCluster(
	ctx context.Context, c *client.Client, each func(*client.KeyValue) error,
) error {
	latest, err := frame.CheckRead(ctx, c, o.Prefix, 0, o.Options()...)
	if err != nil {
		return err
	}
	past, err := dialPast(o.Session, c)
	if err != nil {
		return err
	}
	defer past.close()
	if o.At.Time.IsZero() {
		o.Revision = cmp.Or(o.At.Revision, latest)
	} else if err := o.resolveTime(ctx, past); err != nil {
		return err
	}
	_, compacted := frame.CheckRead(ctx, c, o.Prefix, o.Revision, o.Options()...)
	if compacted == nil {
		return bulk.EachKey(o.Read(ctx, c, client.WithRev(o.Revision)), each)
	}
	if !errors.Is(compacted, rpctypes.ErrCompacted) {
		return compacted
	}
	pages := past.pages(o.NewProgress("reading: revision %s"))
	history := undo.History{Client: c, Revision: o.Revision, Page: pages}
	err = history.Rewind(ctx, o.Range(), latest, each)
	if _, gone := errors.AsType[*archive.GoneError](err); gone {
		return o.WithBackupAdvice(
			fmt.Errorf("compaction has removed revision %d, and %w. %s", o.Revision, err, WhoHasMore))
	} else if errors.Is(err, errNoPast) {
		return o.WithBackupAdvice(compacted)
	}
	return err
}

const WhoHasMore = "Another member (--endpoints) or an archive (--archive) may have more"
