package undo

import (
	"context"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	planner "github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/wire"
)

// clusterOf returns the present for the planner.
func clusterOf(ctx context.Context, a *frame.Session, c *client.Client) (planner.Cluster, error) {
	alive := func(ctx context.Context, id int64) (bool, error) {
		return frame.Pace(ctx, a, func(ctx context.Context) (bool, error) {
			resp, err := c.TimeToLive(ctx, client.LeaseID(id))
			return err == nil && resp.TTL >= 0, err
		})
	}
	access, err := a.Access(ctx, c)
	return planner.Cluster{Client: c, LeaseAlive: alive, Access: access}, err
}

// source gives the planner the past that the flags name.
type source struct {
	moment   *past.OldKeys
	client   *client.Client
	flags    string
	momentOf func(kube.Key) int64 // may be nil
}

func (s source) LooksForeign() bool { return s.moment.Backup.LooksForeign() }

func (s source) Flags(k kube.Key) (int64, string) {
	if s.momentOf != nil {
		return s.momentOf(k), s.flags
	}
	return s.moment.Revision, s.flags
}

func (s source) within(r planner.Range) *past.OldKeys {
	if r.Match != nil { // only the user's own selection has patterns; its stream finds the revision
		return s.moment
	}
	other := s.moment.Below(r.Prefix)
	other.Exact = r.Exact
	return other
}

func (s source) Keys(ctx context.Context, r planner.Range) bulk.KeyStream {
	return s.within(r).Stream(ctx, s.client)
}

func (s source) Changes(
	ctx context.Context, r planner.Range, each func(planner.Change) error,
) error {
	return s.within(r).Since(ctx, s.client,
		func(c past.Change) error { return each(c.ForPlanner()) })
}

func (s source) IsQuietBeside(ctx context.Context, outer, inner string, last int64) bool {
	return s.moment.IsQuietBeside(ctx, s.client, outer, inner, last)
}

// Restarted looks at the watches of the API servers, which no process outlives. Their Leases prove
// nothing: a new process leaves the old holder in them.
func (s source) Restarted(ctx context.Context, root kube.Root) bool {
	return s.moment.Backup != nil || s.moment.Archive.URL != "" ||
		!s.watchedSinceTheMoment(ctx, root)
}

// watchedSinceTheMoment is false after an error, such as that of an etcd.
func (s source) watchedSinceTheMoment(ctx context.Context, root kube.Root) bool {
	ctx, cancel := context.WithTimeout(ctx, s.moment.Timeout())
	defer cancel()
	inspect := inspectpb.NewInspectClient(s.client.ActiveConnection())
	prefix := root.Key(kube.Namespaces, "")
	watchers, _ := inspect.Watchers(ctx, &inspectpb.WatchersRequest{Key: []byte(prefix),
		RangeEnd: []byte(client.GetPrefixRangeEnd(prefix))})
	keepWithin(watchers, prefix)
	moment, _ := inspect.History(ctx, &inspectpb.HistoryRequest{Key: []byte(prefix),
		Of: []*inspectpb.Version{{Revision: s.moment.Revision}}})
	return len(moment.GetVersions()) == 1 && moment.Versions[0].Revision == s.moment.Revision &&
		allBefore(watchers, moment.Versions[0].Time)
}

// keepWithin removes the watchers that reach beyond a prefix. They belong to no API server.
func keepWithin(page *inspectpb.WatchersPage, prefix string) {
	if page == nil {
		return
	}
	listed := len(page.Watchers)
	page.Watchers = slices.DeleteFunc(page.Watchers, func(w *inspectpb.Watcher) bool {
		watched := wire.ParseRange(w.Key, w.RangeEnd)
		return watched.Intersect(wire.Prefix(prefix)) != watched
	})
	page.Count -= int64(listed - len(page.Watchers))
}

// allBefore reports whether there are watchers, and all have begun by a time in milliseconds.
func allBefore(page *inspectpb.WatchersPage, by int64) bool {
	later := func(w *inspectpb.Watcher) bool { return w.Since*1000 > by }
	return page.GetCount() > 0 && page.Count == int64(len(page.Watchers)) && page.Missing == nil &&
		!slices.ContainsFunc(page.Watchers, later)
}
