package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// progressEvery is how often a watch asks whether it has everything. A member ignores the question
// while the watch is behind.
const progressEvery = 20 * time.Millisecond

// fromCluster prints the history that the members have, up to the current revision.
func (h *history) fromCluster(ctx context.Context, c *client.Client) error {
	if err := h.readCluster(ctx, c); err != nil {
		return err
	}
	if h.Exact { // with --deleted, the puts were not read
		now, err := GetOne(ctx, c, h.Prefix)
		if err != nil {
			return err
		}
		h.exists = now != nil && !kube.Decode(now.Value).Deleting
	}
	if h.deletesOnly && !h.kubernetes && !h.WantsJSON() {
		if err := h.findPutsInRuns(ctx, c); err != nil {
			return err
		}
	}
	err := h.finish()
	if err == nil && h.printed == nil {
		h.NoteV2(ctx, c, h.Prefix)
	}
	return err
}

// Search calls each for the changes that the cluster has. While found is false, it goes on with
// older and older parts of the archive. gone is set if the oldest changes are missing.
func (o *OldKeys) Search(
	ctx context.Context, c *client.Client, each func(Change) error, found func() bool,
) (gone *archive.GoneError, err error) {
	h := &history{Session: o.Session, Selection: o.Selection, archive: o.Archive, kubernetes: true,
		quiet: true, sink: each}
	if err = h.readCluster(ctx, c); err == nil && !found() && o.Archive.URL != "" {
		return nil, h.searchArchive(ctx, c, found)
	}
	return h.gone, err
}

// Since calls each for the changes after the moment, as far as the cluster or the archive has them.
// It may repeat some. If some are gone, its error wraps undo.ErrIncomplete.
func (o *OldKeys) Since(ctx context.Context, c *client.Client, each func(Change) error) error {
	h := &history{Session: o.Session, Selection: o.Selection, archive: o.Archive, kubernetes: true,
		quiet: true, sink: each, since: o.At}
	if o.Revision > 0 {
		h.since = archive.At{Revision: o.Revision}
	}
	if o.Backup != nil {
		return h.readBackupAndCluster(ctx, c, o.Backup)
	}
	if o.recent.reach(h.since) {
		return o.recent.each(h.since.Revision, each)
	}
	err := o.recent.fill(ctx, c, h)
	if h.gone == nil {
		return err
	}
	incomplete := fmt.Errorf("%w: %w", undo.ErrIncomplete, h.gone)
	if o.Archive.URL == "" {
		return incomplete
	}
	err = h.searchArchive(ctx, c, func() bool { return false })
	if errors.Is(err, archive.ErrForeign) {
		return incomplete // it has the past of another cluster
	}
	return err
}

func (h *history) readCluster(ctx context.Context, c *client.Client) error {
	to, err := frame.CheckRead(ctx, c, h.Prefix, 0, h.Options()...)
	if err != nil {
		return err
	}
	h.previewed = Previewed(to)
	past, err := dialPast(h.Session, c)
	if err != nil {
		return err
	}
	defer past.close()
	progress := h.NewProgress("reading: revision %s")
	h.describe = func(r *Revision) {
		progress.Clear()
		if h.askAuthor(ctx, c, r) != nil { // such as an etcd: the list is of use without times
			h.describe = func(*Revision) { progress.Clear() }
		}
	}
	after := h.since.Revision
	if !h.since.Time.IsZero() {
		h.beginAt(past.intervalAt(ctx, h.get(), h.since.Time, true))
		after = h.start.Earliest // if it is not known, flush leaves out old ones
	}
	after = max(after, 1)
	if h.limit > 0 {
		if done, err := h.readNewest(ctx, past, progress, after, to); done {
			return client.ContextError(ctx, err)
		}
	}
	for ; after < to; after = h.gone.Oldest {
		q := &inspectpb.ChangesRequest{From: after + 1, To: to, Previous: true,
			Deletions: h.deletesOnly && !h.kubernetes}
		err := past.changes(ctx, h.get(), q, progress, h.sink)
		if errors.Is(err, errNoPast) && q.FromSub == 0 {
			err = h.watch(ctx, c, q, progress)
			progress.Clear()
		}
		gone, ok := errors.AsType[*archive.GoneError](err)
		if !ok {
			return client.ContextError(ctx, err)
		}
		h.noteGone(gone)
		if h.quiet && q.From > after+1 {
			return gone // the gap may hide what the caller looks for
		}
	}
	return nil
}

func (h *history) noteGone(gone *archive.GoneError) {
	h.gone = gone
	if !h.quiet {
		h.Note("Compaction has removed the history up to revision %d. The member has no more, "+
			"because %s.", gone.Oldest, words.Shown(gone.Why))
	}
}

// watch is pastClient.changes for a server without that service. It reads the bare stream:
// client.Watch would hold a deletion of millions of keys in memory.
func (h *history) watch(
	ctx context.Context, c *client.Client, q *inspectpb.ChangesRequest, progress *frame.Progress,
) error {
	var sender sync.WaitGroup
	defer sender.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	sender.Go(func() { // a watch that is behind is silent, too: a read shows if the member hangs
		for clock.Sleep(ctx, h.Timeout()) == nil {
			_, err := c.Do(ctx, client.OpGet(string(q.Key), client.WithCountOnly()))
			if errors.Is(err, context.DeadlineExceeded) {
				cancel(err)
			}
		}
	})
	stream, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	create := &pb.WatchCreateRequest{Key: q.Key, RangeEnd: q.RangeEnd,
		StartRevision: q.From, PrevKv: q.Previous, Fragment: true}
	allKeys, keys := h.needsAllKeys(ctx, c), frame.KeysOf(h.get())
	if allKeys {
		create.Key, create.RangeEnd = []byte{0}, []byte{0}
	} else if q.Deletions {
		create.Filters = []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}
	}
	sender.Go(func() { // Recv reports the errors of Send
		q := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
		for stream.Send(q) == nil && !allKeys && h.Sleep(ctx, progressEvery) == nil {
			q = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
				ProgressRequest: &pb.WatchProgressRequest{}}}
		}
	})
	for {
		resp, err := stream.Recv()
		switch {
		case err != nil:
			return cmp.Or(context.Cause(ctx), err)
		case resp.CompactRevision > 0:
			return &archive.GoneError{Oldest: resp.CompactRevision, Why: "it is an etcd, or an older cairn"}
		case resp.Canceled:
			return fmt.Errorf("the member has ended the watch: %s", resp.CancelReason)
		case !resp.Created && len(resp.Events) == 0 && resp.Header.GetRevision() >= q.To:
			return nil
		}
		for _, e := range resp.Events {
			in := Revision{Revision: e.Kv.ModRevision}
			if in.Revision > q.To {
				return nil
			}
			deleted := e.Type == client.EventTypeDelete
			if !keys.Contains(string(e.Kv.Key)) || q.Deletions && !deleted {
				continue
			}
			if err := h.sink(Change{in, e.Kv, e.PrevKv, deleted}); err != nil {
				return err
			}
			progress.Set(in.Revision)
		}
		n := len(resp.Events)
		if n > 0 && !resp.Fragment && resp.Events[n-1].Kv.ModRevision == q.To {
			return nil
		}
	}
}

// askAuthor fills in time and user, as far as the members know them and the caller may see them.
func (h *history) askAuthor(ctx context.Context, c *client.Client, r *Revision) error {
	q := &inspectpb.HistoryRequest{Before: r.Revision + 1, Limit: 1,
		Key: []byte(cmp.Or(string(r.Deleted.First), string(r.Put.First))),
		Of:  []*inspectpb.Version{{Revision: r.Revision, Deleted: r.Deleted.Keys > 0}}}
	page, err := frame.Pace(ctx, h.Session,
		func(ctx context.Context) (*inspectpb.HistoryPage, error) {
			return inspectpb.NewInspectClient(c.ActiveConnection()).History(ctx, q)
		})
	for _, v := range page.GetVersions() {
		if v.Revision != r.Revision {
			continue
		}
		if v.Time > 0 {
			r.Time = time.UnixMilli(v.Time).UTC()
		}
		r.User, r.OtherUser = cmp.Or(v.User, r.User), v.OtherUser || r.OtherUser
		r.Ending = cmp.Or(causeOfEnding[v.Ending], r.Ending)
	}
	return err
}
