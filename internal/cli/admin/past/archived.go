package past

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/terminal"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/admin/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (o *OldKeys) fromArchive(
	ctx context.Context, c *client.Client, each func(*client.KeyValue) error,
) error {
	firstStream := o.Revision == 0
	r, err := o.openReader(ctx, c)
	if err != nil {
		return withoutArchive(err)
	}
	defer func() { _ = r.Close() }()
	keys := r.View().KV
	keys.Each(frame.KeysOf(o.get()), func(e mvcc.Entry) bool {
		if err = ctx.Err(); err == nil && o.has(e.Key()) {
			var kv wire.KV
			if kv, err = keys.Load(e); err == nil {
				err = each(keyValueOf(kv))
			}
		}
		return err == nil
	})
	if err == nil && firstStream {
		o.warnOfArchivedInterval(ctx, r)
	}
	return err
}

func (o *OldKeys) openReader(ctx context.Context, c *client.Client) (*archive.Reader, error) {
	a, err := o.Archive.OpenRetrying(o.Stderr)
	if err != nil {
		return nil, err
	}
	options, endProgress := archivecmd.ReaderOptions(o.Stderr)
	options.KeysOnly = true
	r, err := o.replay(ctx, c, a, options)
	if endProgress(); err == nil {
		o.Note("From %s: %v", a.URLOf(r.Timeline()), r.Moment())
		o.Revision = r.Moment().Revision
	}
	return r, err
}

// replay reads the past of this cluster. It reads that of another one only if the URL names its
// timeline: a forgotten variable, or a rehearsal, must not bring foreign values.
func (o *OldKeys) replay(
	ctx context.Context, c *client.Client, a *archive.Archive, options archive.Options,
) (*archive.Reader, error) {
	if c == nil {
		t, err := a.Find(ctx, o.At)
		if err != nil {
			return nil, err
		}
		return a.Open(ctx, t, o.At, options)
	}
	cluster, err := identifyCluster(ctx, o.Session, c, o.Prefix, o.Options())
	if err != nil {
		return nil, err
	}
	all, err := a.Choices(ctx)
	if err != nil {
		return nil, err
	}
	past, err := a.Lineage(ctx, all, cluster)
	if errors.Is(err, archive.ErrForeign) {
		t, findErr := a.Choose(all, o.At)
		switch {
		case findErr != nil && a.Only != "":
			return nil, findErr
		case findErr != nil:
			return nil, fmt.Errorf("%w: check --endpoints. To take the keys of another cluster, "+
				"give its timeline as --archive: %w", err, findErr)
		case a.Only == "":
			return nil, fmt.Errorf("%w: check --endpoints. To take the keys of another cluster, "+
				"add --archive %s", err, words.ShellWord(a.URLOf(t.Name)))
		case !o.At.Time.IsZero() && !t.Reaches(o.At):
			return nil, fmt.Errorf("the timeline ends at %v: name that revision, or latest", t.To)
		}
		return a.Open(ctx, t, o.At, options)
	}
	if err == nil {
		err = past.Await(ctx, o.At, o.Timeout())
	}
	if err != nil {
		return nil, err
	}
	return past.Open(ctx, o.At, options)
}

// identifyCluster asks a cluster who it is. The user must be allowed to read the keys.
func identifyCluster(
	ctx context.Context, a *frame.Session, c *client.Client, key string, options []client.OpOption,
) (found archive.Cluster, _ error) {
	options = append(options, client.WithKeysOnly(), client.WithLimit(1))
	resp, err := c.Do(ctx, client.OpGet(key, options...))
	if err != nil {
		return found, err
	}
	header := resp.Get().Header
	found.ID, found.Revision = cluster.ID(header.GetClusterId()), header.GetRevision()
	access, err := frame.Pace(ctx, a, func(ctx context.Context) (*inspectpb.AccessAnswer, error) {
		return inspectpb.NewInspectClient(c.ActiveConnection()).Access(ctx,
			&inspectpb.AccessRequest{})
	})
	if id := access.GetHistory(); id != "" {
		err = found.History.UnmarshalText([]byte(id))
	} else if status.Code(err) == codes.Unimplemented {
		err = nil
	}
	return found, err
}

// lineage returns the timelines of the cluster that the user has named.
func (h *history) lineage(
	ctx context.Context, a *archive.Archive, all []*archive.Timeline, cfg client.Config,
) (*archive.Lineage, error) {
	c, err := h.Connect(cfg)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	c.KV = h.Paced(c.KV)
	cluster, err := identifyCluster(ctx, h.Session, c, h.Prefix, h.Options())
	if err != nil {
		return nil, err
	}
	return a.Lineage(ctx, all, cluster)
}

// fromArchive prints the history in several timelines, so that it reaches beyond a restore or a
// gap. cfg is nil if the user has named no cluster.
func (h *history) fromArchive(ctx context.Context, cfg *client.Config) error {
	a, err := h.archive.OpenRetrying(h.Stderr)
	if err != nil {
		return withoutArchive(err)
	}
	all, err := a.Choices(ctx)
	if err != nil {
		return withoutArchive(err)
	}
	var past *archive.Lineage
	if cfg != nil && a.Only == "" {
		if past, err = h.lineage(ctx, a, all, *cfg); err != nil {
			h.Note("This lists all timelines, because that of the cluster is not known: %v", err)
		}
	}
	var failed error
	tips, end := a.Tips(all), func(*archive.Timeline) archive.At { return archive.At{} }
	if past != nil {
		failed = past.Await(ctx, archive.At{}, h.Timeout())
		all, tips, end = past.Timelines(), nil, past.End
	} else if len(tips) != 1 || len(all) > 1 && slices.ContainsFunc(all, isRetired) {
		h.noUndo = "The timelines fork. Add --endpoints to see only the past of one cluster."
	}
	for _, t := range all {
		// The last time of a timeline may come from a clock that is behind.
		mayBeLater := t.IsTip() && t.Restorable() && !h.since.Time.IsZero()
		switch {
		case len(t.Faults) == 0 && h.before(t.To) && !mayBeLater:
		case t.Restorable():
			failed = errors.Join(failed, h.replay(ctx, a, t, end(t), len(all) > 1))
		case len(t.Faults) == 0:
			h.Note("%s has no base yet, so its changes are missing.", a.URLOf(t.Name))
		case t.IsTip() || a.Only != "":
			failed = errors.Join(failed, t.Faults[0])
		default:
			h.Note("The changes of an earlier timeline are missing: %v", t.Faults[0])
		}
	}
	if file, ok := errors.AsType[*os.PathError](failed); ok && errno.IsBrokenPipe(file.Err) {
		return frame.ErrReported // nobody reads the output any more
	}
	if failed = errors.Join(h.flush(), failed); failed != nil {
		return withoutArchive(failed) // what was read is still true
	}
	for _, t := range tips {
		h.Note("%s ends at %v. Later changes are not listed.", t.Name, t.To)
	}
	return h.finish()
}

// searchArchive reads more and more of the cluster's past, until it has found something.
func (h *history) searchArchive(ctx context.Context, c *client.Client, found func() bool) error {
	a, err := h.archive.OpenRetrying(h.Stderr)
	if err != nil {
		return withoutArchive(err)
	}
	all, err := a.Choices(ctx)
	if err != nil {
		return withoutArchive(err)
	}
	cluster, err := identifyCluster(ctx, h.Session, c, h.Prefix, h.Options())
	if err != nil {
		return err
	}
	past, err := a.Lineage(ctx, all, cluster)
	if err == nil {
		err = past.Await(ctx, archive.At{}, h.Timeout())
	}
	if err != nil {
		return withoutArchive(err)
	}
	since := h.since
	for _, t := range slices.Backward(past.Timelines()) {
		starts := []archive.At{{Time: t.To.Time.Add(-2 * time.Hour)}, {Revision: 1}}
		if h.since = since; h.before(t.To) {
			return nil
		} else if since != (archive.At{}) {
			starts = []archive.At{since}
		}
		for _, h.since = range starts {
			if !t.Restorable() { // it may have a later deletion than its ancestors
				return fmt.Errorf("%s has no usable base: give --at", a.URLOf(t.Name))
			}
			if err := h.replay(ctx, a, t, past.End(t), false); err != nil || found() {
				return err
			}
		}
	}
	return nil
}

func isRetired(t *archive.Timeline) bool { return t.Retired }

// before reports whether --since leaves out all changes up to a moment.
func (h *history) before(m archive.Moment) bool {
	return m.Revision <= h.since.Revision || !m.Time.After(h.since.Time)
}

func (h *history) replay(
	ctx context.Context, a *archive.Archive, t *archive.Timeline, end archive.At, named bool,
) error {
	if from := t.From(); !h.before(from) && from.Revision > 1 && !h.quiet {
		h.Note("%s begins at %v.", a.URLOf(t.Name), from)
	}
	options, endProgress := archivecmd.ReaderOptions(h.Stderr)
	defer endProgress()
	if h.limit == 0 && !h.quiet && terminal.Is(h.Stdout) {
		options.Progress = nil // it would overwrite the lines
	}
	options.KeysOnly, options.AtOrBefore = true, true
	r, err := a.Open(ctx, t, h.since, options)
	if err != nil {
		return err
	}
	h.beginAt(r.Interval(), nil)
	if end.Entry > 0 && end.Entry <= r.Moment().Index {
		return r.Close()
	}
	keys := frame.KeysOf(h.get())
	marks := replayedMarks{}
	err = r.Advance(ctx, end, func(w archive.Write) error {
		in := Revision{Revision: w.Revision, Time: w.Time, User: w.User, Ending: w.Cause,
			mark: marks.of(w)}
		if named {
			in.Timeline = t.Name
		}
		for c := range w.Changes {
			if !keys.Contains(c.KV.Key()) {
				continue
			}
			one := Change{In: in, Kv: keyValueOf(c.KV), Deleted: c.Deleted()}
			if c.PrevEvicted > 0 {
				var err error
				if c.Prev, err = r.View().KV.WithUnremoved().Previous(&c); err != nil {
					return err
				}
			}
			if c.Prev != "" {
				one.Previous = keyValueOf(c.Prev)
			}
			if err := h.sink(one); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, r.Close())
}

// replayedMarks has the changes that a replay has met, by their first revisions. Each grows as the
// replay goes on.
type replayedMarks map[int64]*undo.Mark

func (m replayedMarks) of(w archive.Write) *undo.Mark {
	r, found := w.Marks.At(w.Revision)
	if !found {
		return nil
	}
	mark := m[r.First]
	if mark == nil {
		revisions := []int64{r.Revision}
		if r.First < r.Revision { // the change has begun before the replay
			revisions = w.Marks.Revisions([]int64{r.First})[r.First]
		}
		mark = undo.NewMark(r.First, revisions, r.Command, r.User)
		m[r.First] = mark
	}
	if r.Revision > mark.Revisions.Last() {
		mark.Revisions.Add(r.Revision, r.Revision)
	}
	return mark
}

func keyValueOf(kv wire.KV) *client.KeyValue {
	f := kv.Fields()
	return &client.KeyValue{Key: []byte(f.Key), Value: []byte(f.Value), Lease: f.LeaseID,
		CreateRevision: f.CreateRevision, ModRevision: f.ModRevision, Version: f.Version}
}

// withoutArchive names the way out for a user whose archive comes from a variable.
func withoutArchive(err error) error {
	return fmt.Errorf("%w\nTo use the cluster's own history, add --archive=\"\"", err)
}
