package cairnctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/terminal"
	"github.com/cairn-kv/cairn/internal/cli/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// archivedKeys returns the keys that the prefix had, from the archive.
func (u *undo) archivedKeys(ctx context.Context) keyStream {
	return func(yield func(*client.KeyValue, error) bool) {
		r, err := u.openReader(ctx)
		if err != nil {
			yield(nil, withoutArchive(err))
			return
		}
		defer func() { _ = r.Close() }()
		keys := r.View().KV
		keys.Each(keysOf(client.OpGet(u.prefix, u.options()...)), func(e mvcc.Entry) bool {
			kv, err := keys.Load(e)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				yield(nil, err)
				return false
			}
			return yield(keyValueOf(kv), nil)
		})
	}
}

func (u *undo) openReader(ctx context.Context) (*archive.Reader, error) {
	a, err := u.archive.OpenRetrying(u.Stderr)
	if err != nil {
		return nil, err
	}
	options, endProgress := archivecmd.ReaderOptions(u.Stderr)
	options.KeysOnly = true
	r, err := u.replay(ctx, a, options)
	if endProgress(); err == nil {
		u.note("From %s: %v", a.URLOf(r.Timeline()), r.Moment())
		u.revision = r.Moment().Revision
	}
	return r, err
}

// replay reads the past of this cluster. It reads that of another one only if the URL names its
// timeline: a forgotten variable, or a rehearsal, must not bring foreign values.
func (u *undo) replay(
	ctx context.Context, a *archive.Archive, options archive.Options,
) (*archive.Reader, error) {
	cluster, err := u.identify(ctx, u.plan.client, u.prefix, u.options())
	if err != nil {
		return nil, err
	}
	all, err := a.Choices(ctx)
	if err != nil {
		return nil, err
	}
	past, err := a.Lineage(ctx, all, cluster)
	if errors.Is(err, archive.ErrForeign) {
		t, findErr := a.Choose(all, u.at)
		switch {
		case findErr != nil && a.Only != "":
			return nil, findErr
		case findErr != nil:
			return nil, fmt.Errorf("%w: check --endpoints. To take the keys of another cluster, "+
				"give its timeline as --archive: %w", err, findErr)
		case a.Only == "":
			return nil, fmt.Errorf("%w: check --endpoints. To take the keys of another cluster, "+
				"add --archive %s", err, layout.ShellWord(a.URLOf(t.Name)))
		case !u.at.Time.IsZero() && !t.Reaches(u.at):
			return nil, fmt.Errorf("the timeline ends at %v: name that revision, or latest", t.To)
		}
		return a.Open(ctx, t, u.at, options)
	}
	if err == nil {
		err = past.Await(ctx, u.at, u.Timeout())
	}
	if err != nil {
		return nil, err
	}
	return past.Open(ctx, u.at, options)
}

// identify asks a cluster who it is. The user must be allowed to read the keys.
func (a *app) identify(
	ctx context.Context, c *client.Client, key string, options []client.OpOption,
) (found archive.Cluster, _ error) {
	options = append(options, client.WithKeysOnly(), client.WithLimit(1))
	resp, err := c.Do(ctx, client.OpGet(key, options...))
	if err != nil {
		return found, err
	}
	header := resp.Get().Header
	found.ID, found.Revision = cluster.ID(header.GetClusterId()), header.GetRevision()
	access, err := paced(ctx, a, func(ctx context.Context) (*inspectpb.AccessAnswer, error) {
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
	c.KV = pacedKV{c.KV, h.app}
	cluster, err := h.identify(ctx, c, h.key, h.options)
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
			h.note("This lists all timelines, because that of the cluster is not known: %v", err)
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
		switch {
		case len(t.Faults) == 0 && h.before(t.To):
		case t.Restorable():
			failed = errors.Join(failed, h.replay(ctx, a, t, end(t), len(all) > 1))
		case len(t.Faults) == 0:
			h.note("%s has no base yet, so its changes are missing.", a.URLOf(t.Name))
		case t.IsTip() || a.Only != "":
			failed = errors.Join(failed, t.Faults[0])
		default:
			h.note("The changes of an earlier timeline are missing: %v", t.Faults[0])
		}
	}
	if file, ok := errors.AsType[*os.PathError](failed); ok && file.Err == syscall.EPIPE {
		return etcdctl.ErrReported // nobody reads the output any more
	}
	if failed = errors.Join(h.flush(), failed); failed != nil {
		return withoutArchive(failed) // what was read is still true
	}
	for _, t := range tips {
		h.note("%s ends at %v. Later changes are not listed.", t.Name, t.To)
	}
	return h.finish()
}

func isRetired(t *archive.Timeline) bool { return t.Retired }

// before reports whether --since leaves out all changes up to a moment.
func (h *history) before(m archive.Moment) bool {
	return m.Revision <= h.since.Revision || !m.Time.After(h.since.Time)
}

func (h *history) replay(
	ctx context.Context, a *archive.Archive, t *archive.Timeline, end archive.At, named bool,
) error {
	if from := t.From(); !h.before(from) && from.Revision > 1 {
		h.note("%s begins at %v.", a.URLOf(t.Name), from)
	}
	options, endProgress := archivecmd.ReaderOptions(h.Stderr)
	defer endProgress()
	if h.limit == 0 && terminal.Is(h.Stdout) {
		options.Progress = nil // it would overwrite the lines
	}
	options.KeysOnly, options.AtOrBefore = true, true
	r, err := a.Open(ctx, t, h.since, options)
	if err != nil {
		return err
	}
	if end.Entry > 0 && end.Entry <= r.Moment().Index {
		return r.Close()
	}
	keys := keysOf(client.OpGet(h.key, h.options...))
	err = r.Advance(ctx, end, func(w archive.Write) error {
		in := revision{Revision: w.Revision, Time: w.Time, User: w.User}
		if named {
			in.Timeline = t.Name
		}
		for c := range w.Changes {
			if !keys.Contains(c.KV.Key()) {
				continue
			}
			if err := h.add(in, keyValueOf(c.KV), c.Deleted()); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, r.Close())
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
