package cairnctl

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
)

// progressEvery is how often a watch asks whether it has everything. A member ignores the question
// while the watch is behind.
const progressEvery = 20 * time.Millisecond

// fromCluster prints the history that compaction has left, up to the current revision.
func (h *history) fromCluster(ctx context.Context, c *client.Client) error {
	to, err := checkRead(ctx, c, h.key, 0, h.options...)
	if err != nil {
		return err
	}
	progress := h.newProgress("reading: revision %s")
	h.describe = func(r *revision) {
		progress.clear()
		if h.askAuthor(ctx, c, r) != nil { // such as an etcd: the list is of use without times
			h.describe = func(*revision) { progress.clear() }
		}
	}
	for from := max(h.since.Revision, 1) + 1; from <= to; {
		compacted, err := h.watch(ctx, c, from, to, progress)
		if progress.clear(); err != nil {
			return client.ContextError(ctx, err)
		}
		if compacted == 0 {
			break
		}
		h.note("Compaction has removed the history up to revision %d. "+
			"Only an archive (--archive) has more.", compacted)
		from = compacted + 1 // the revision of a compaction cannot be undone
	}
	return h.finish()
}

// watch adds the changes of some revisions, or returns the compaction that has removed them. It
// reads the bare stream: client.Watch would hold a deletion of millions of keys in memory.
func (h *history) watch(
	ctx context.Context, c *client.Client, from, to int64, progress *progress,
) (compacted int64, _ error) {
	var sender sync.WaitGroup
	defer sender.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx)
	if err != nil {
		return 0, err
	}
	get := client.OpGet(h.key, h.options...)
	create := &pb.WatchCreateRequest{Key: get.KeyBytes(), RangeEnd: get.RangeBytes(),
		StartRevision: from, Fragment: true}
	if h.deletesOnly {
		create.Filters = []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}
	}
	sender.Go(func() { // Recv reports the errors of Send
		q := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
		for stream.Send(q) == nil && h.Sleep(ctx, progressEvery) == nil {
			q = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
				ProgressRequest: &pb.WatchProgressRequest{}}}
		}
	})
	for {
		resp, err := stream.Recv()
		switch {
		case err != nil || resp.CompactRevision > 0:
			return resp.GetCompactRevision(), err
		case resp.Canceled:
			return 0, fmt.Errorf("the member has ended the watch: %s", resp.CancelReason)
		case !resp.Created && len(resp.Events) == 0 && resp.Header.GetRevision() >= to:
			return 0, nil
		}
		for _, e := range resp.Events {
			in := revision{Revision: e.Kv.ModRevision}
			if in.Revision > to {
				return 0, nil
			}
			if err := h.add(in, e.Kv, e.Type == client.EventTypeDelete); err != nil {
				return 0, err
			}
			progress.set(in.Revision)
		}
	}
}

// askAuthor fills in time and user, as far as the members know them and the caller may see them.
func (h *history) askAuthor(ctx context.Context, c *client.Client, r *revision) error {
	q := &inspectpb.HistoryRequest{Before: r.Revision + 1, Limit: 1,
		Key: []byte(cmp.Or(string(r.Put.First), string(r.Deleted.First)))}
	page, err := paced(ctx, h.app, func(ctx context.Context) (*inspectpb.HistoryPage, error) {
		return inspectpb.NewInspectClient(c.ActiveConnection()).History(ctx, q)
	})
	for _, v := range page.GetVersions() {
		if v.Revision == r.Revision && v.Time > 0 {
			r.Time, r.User = time.UnixMilli(v.Time).UTC(), v.User
		}
	}
	return err
}
